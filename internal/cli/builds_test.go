package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// interrupter is a log that ends a run once it has some words.
type interrupter struct {
	at        string
	interrupt func()

	mu   sync.Mutex
	text strings.Builder
}

func (i *interrupter) Write(p []byte) (int, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.text.Write(p)
	if i.at != "" && strings.Contains(i.text.String(), i.at) {
		i.interrupt()
	}
	return len(p), nil
}

// runUntil runs the program, and interrupts it when it has printed stopAt, unless that is empty.
func runUntil(t *testing.T, env []string, dir, args, stopAt string) string {
	t.Helper()
	ctx, interrupt := context.WithTimeout(t.Context(), 5*time.Minute)
	defer interrupt()
	out := &interrupter{at: stopAt, interrupt: interrupt}
	Run(ctx, Process{Args: strings.Fields(args), Env: env, Dir: dir, Stdout: out, Stderr: out})
	if ctx.Err() == context.DeadlineExceeded {
		t.Fatalf("%s did not end:\n%s", args, &out.text)
	}
	return strings.Join(strings.Fields(out.text.String()), " ")
}

func TestFailureBesideALongBuild(t *testing.T) {
	t.Parallel()
	store := nixtest.New(t)
	dir := strings.TrimPrefix(store.Flake(t, `let
	  needing = name: package: script: { inherit name; toplevel = system "nixos-system-${name}-1" { part = system package { args = [ "-c" script ]; }; }; };
	in { nodes = [ (needing "web" "shop-2.0" "echo missing-zlib; exit 2") (needing "db" "browser-141" "while :; do /bin/sleep 1; done") ]; }`), "path:")
	for _, step := range []struct {
		args, stopAt string
		want         []string
	}{
		{"build --max-jobs 2", "keep-going false", []string{"nix | > missing-zlib", "web can no longer succeed. Other builds go on."}},
		{"report", "", []string{"web build-failed", "> missing-zlib", "db not-started", "interrupted"}},
		{"build --max-jobs 2 --option keep-going false", "", []string{"> missing-zlib", "keep-going is off", "0 of 2 nodes built"}},
	} {
		said := runUntil(t, store.Runner.Env, dir, step.args, step.stopAt)
		for _, want := range step.want {
			if !strings.Contains(said, want) {
				t.Errorf("%s: %q is missing in: %s", step.args, want, said)
			}
		}
	}
}

func TestAcceptedFlakeConfig(t *testing.T) {
	t.Parallel()
	store := nixtest.New(t)
	dir := t.TempDir()
	flake := `{ nixConfig.cores = 3; outputs = _: { nodes.web.toplevel = derivation {
		name = "web"; system = "` + nixtest.Platform() + `"; builder = "/bin/sh"; args = [ "-c" "echo on $NIX_BUILD_CORES cores; exit 1" ]; }; }; }`
	if err := os.WriteFile(filepath.Join(dir, "flake.nix"), []byte(flake), 0o600); err != nil {
		t.Fatal(err)
	}
	const always, yes = "accept-flake-config = true", `{"cores":{"3":true}}`
	for _, tt := range []struct{ conf, saved, args, want string }{
		{want: "on 1 cores"},
		{conf: always, want: "on 3 cores"},
		{conf: always, args: "--no-eval-cache", want: "on 3 cores"},
		{conf: always, args: "--option accept-flake-config false", want: "on 1 cores"},
		{saved: yes, want: "on 3 cores"},
		{saved: `{"cores":{"3":false,"4":true},"max-jobs":{"3":true}}`, want: "on 1 cores"},
	} {
		data := t.TempDir()
		if tt.saved != "" {
			if err := os.CopyFS(data, fstest.MapFS{"nix/trusted-settings.json": {Data: []byte(tt.saved)}}); err != nil {
				t.Fatal(err)
			}
		}
		conf := child.Getenv(store.Runner.Env, "NIX_CONFIG") + "\ncores = 1\n" + tt.conf
		env := append(slices.Clone(store.Runner.Env), "XDG_DATA_HOME="+data, "NIX_CONFIG="+conf)
		if said := runUntil(t, env, dir, "build "+tt.args, ""); !strings.Contains(said, tt.want) {
			t.Errorf("%+v: got %s", tt, said)
		}
	}
}
