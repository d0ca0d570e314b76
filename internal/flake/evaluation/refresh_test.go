package evaluation

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// fetcher answers nix flake metadata. A refresh has the warning and the error.
type fetcher struct {
	resolved, warning string
	err               error
	calls             []string
}

func (f *fetcher) Run(_ context.Context, c child.Command) (child.Result, error) {
	answer := []byte(`{"resolvedUrl":"` + f.resolved + `"}`)
	if !slices.Contains(c.Args, "--refresh") {
		f.calls = append(f.calls, "cached")
		return child.Result{Stdout: answer}, nil
	}
	f.calls = append(f.calls, "refresh")
	return child.Result{Stdout: answer, Stderr: []byte(f.warning)}, f.err
}

func TestResolve(t *testing.T) {
	const branch = "git+ssh://example.org/fleet?ref=main"
	for name, c := range map[string]struct {
		flake    string
		question Question
		nix      fetcher
		calls    string
		stale    bool
	}{
		"a checkout":       {flake: ".", nix: fetcher{resolved: "git+file:///fleet"}, calls: "cached"},
		"a branch":         {flake: branch, calls: "refresh"},
		"a tarball":        {flake: "https://example.org/main.tar.gz", calls: "refresh"},
		"a commit":         {flake: "github:a/b/" + strings.Repeat("1", 40), calls: "cached"},
		"a registry entry": {flake: "fleet", nix: fetcher{resolved: "github:a/b"}, calls: "cached refresh"},
		"a completion":     {flake: branch, question: Question{AllowStale: true}, nix: fetcher{resolved: branch}, calls: "cached"},
		"--offline":        {flake: branch, question: Question{Args: []string{"--offline"}}, calls: "cached", stale: true},
		"the fetch fails":  {flake: branch, nix: fetcher{err: errors.New("no route")}, calls: "refresh cached", stale: true},
		"Nix falls back":   {flake: branch, nix: fetcher{warning: "warning: timeout; using cached version"}, calls: "refresh", stale: true},
	} {
		a := &Answers{run: &c.nix}
		answer, err := a.resolve(t.Context(), c.flake, c.question)
		if err != nil || len(answer) == 0 || strings.Join(c.nix.calls, " ") != c.calls || a.MayBeStale() != c.stale {
			t.Errorf("%s: got %v after %v, and stale is %t", name, err, c.nix.calls, a.MayBeStale())
		}
	}
}
