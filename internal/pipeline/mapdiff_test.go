package pipeline

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestDiffOfRevisionsSeesAMovedStep(t *testing.T) {
	migrate, check := nodemap.Step{Name: "migrate"}, nodemap.Step{Name: "check"}
	node := func(before []nodemap.Step, after ...nodemap.Step) (n nodemap.Node) {
		n.Before, n.After = before, after
		return n
	}
	for want, n := range map[string]nodemap.Node{
		"":                 node(nil, migrate, check),
		"another order":    node(nil, check, migrate),
		"at another point": node([]nodemap.Step{migrate}, check),
		"was removed":      node(nil, check),
	} {
		var p report.Planned
		compareSettings(&p, node(nil, migrate, check), n)
		if got := strings.Join(p.Warnings.Whole(), "\n"); !strings.Contains(got, want) || len(p.Warnings) != min(len(want), 1) {
			t.Errorf("expected %q, got %q", want, p.Warnings.Whole())
		}
	}
}

func TestFingerprintFollowsTheContent(t *testing.T) {
	for _, name := range []string{"web.age", "root@web.age", "my key.age", "schlüssel.age"} {
		root := t.TempDir()
		inRevision := func(letter, content string) string {
			file := filepath.Join(root, strings.Repeat(letter, 32)+"-source", "secrets", name)
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			return fingerprint(file)
		}
		if first := inRevision("a", "old"); first != inRevision("b", "old") || first == inRevision("c", "new") {
			t.Errorf("the fingerprint of %q doesn't follow its content", name)
		}
	}
}
