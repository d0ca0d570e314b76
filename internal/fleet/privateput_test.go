package fleet

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestPutOfAPrivateFileNeedsAMode(t *testing.T) {
	toplevel := storepath.MustParse(hosttest.WriteSystem(t, "new"))
	for name, tt := range map[string]struct {
		source  os.FileMode
		mode    string
		skipped bool
		refused bool
	}{
		"private":                {source: 0o600, refused: true},
		"for a group":            {source: 0o640, refused: true},
		"public":                 {source: 0o644},
		"it stays private":       {source: 0o600, mode: "0600"},
		"made public on purpose": {source: 0o600, mode: "0644"},
		"the step is skipped":    {source: 0o600, skipped: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "key"), []byte("text"), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Chmod(filepath.Join(dir, "key"), tt.source); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				s.Add("n").Checks = map[string]bool{"wanted": !tt.skipped}
				node := nodemap.Node{Name: "n", Toplevel: toplevel, After: []nodemap.Step{{
					Name: "key", Put: &nodemap.Put{Path: "/srv/key", File: "key", Mode: tt.mode},
					When: &nodemap.Check{Run: nodemap.Command{Words: []string{"is", "wanted"}}},
				}}}
				f := s.fleet(func(report.Record) {})
				f.Tools.Local.Dir = dir
				got := s.plan(t.Context(), f, []nodemap.Node{node}, nil, deploy.PlanOptions{})[0]
				isRefused := got.Verdict == verdict.Unmet && strings.Contains(got.Reason.Whole(), "needs a mode")
				if isRefused != tt.refused || (got.Verdict == "") == tt.refused {
					t.Errorf("got %s: %s", got.Verdict, got.Reason.Whole())
				}
				if status := fmt.Sprintf("%+v", s.status(t.Context(), f, []nodemap.Node{node})[0]); strings.Contains(status, "needs a mode") != tt.refused {
					t.Errorf("status: %s", status)
				}
			})
		})
	}
}

func TestRefusedGetChangesNothing(t *testing.T) {
	toplevel := storepath.MustParse(hosttest.WriteSystem(t, "new"))
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("n").Checks = map[string]bool{"fetched": false}
		node := nodemap.Node{Name: "n", Toplevel: toplevel, After: hosttest.ParseSteps("fetched?")}
		node.After[0].Get = &nodemap.Get{Path: "/srv/key", To: "keys"}
		got := s.runNodes(t.Context(), []nodemap.Node{node}, func(f *Fleet) {
			f.Tools.CheckGet = func(_ context.Context, node string, get nodemap.Get) error {
				return fmt.Errorf("%s/%s would be public", get.To, node)
			}
		})
		s.ended(t, got.results[0], "unmet: fetched: can't run: keys/n would be public", "")
	})
}
