package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// The output says whether an evaluation was cached.
func TestOutputNamesEvaluationCache(t *testing.T) {
	store := nixtest.New(t)
	ref := store.Flake(t, `{ nodes = [ { name = "web"; toplevel = system "web" {}; } ]; }`) + "#nodes"
	caches := t.TempDir()
	env := append(store.Runner.Env, "XDG_CACHE_HOME="+caches)
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte("ProxyCommand false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	status := func(flags ...string) string {
		t.Helper()
		var out, errs bytes.Buffer
		code := Run(t.Context(), Process{Args: append([]string{"status", "--no-eval", "--json", "-F", config, ref}, flags...), Env: env, Dir: store.Runner.Dir, Stdout: &out, Stderr: &errs})
		if code != 1 { // the host doesn't answer
			t.Fatalf("%q: exit code %d\n%s%s", flags, code, out.String(), errs.String())
		}
		return out.String()
	}
	const cached = `"cache":"hit"`
	dir := filepath.Join(caches, "deploy-ssh", "evaluations")
	if said := status("--no-eval-cache"); strings.Contains(said, cached) {
		t.Errorf("--no-eval-cache: %s", said)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("--no-eval-cache: something was kept")
	}
	for i, want := range []bool{false, true, true} {
		if said := status(); strings.Contains(said, cached) != want {
			t.Errorf("run %d: %s", i, said)
		}
	}
	if said := status("--no-eval-cache"); strings.Contains(said, cached) {
		t.Errorf("--no-eval-cache: %s", said)
	}
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	if said, want := status(), "the evaluation cache is not used: "+dir+" has the mode 0777"; !strings.Contains(said, want) || strings.Contains(said, cached) {
		t.Errorf("want %s, said %s", want, said)
	}
}

// explain runs ssh only for the nodes on its command line.
func TestExplainAsksAboutTheNamedNodesOnly(t *testing.T) {
	tooltest.Need(t, "ssh")
	store := nixtest.New(t)
	ref := store.Flake(t, `{ nodes = builtins.genList (i: { name = "node-${toString i}"; toplevel = abort "no system is needed"; }) 40; }`) + "#nodes"
	bin, calls := t.TempDir(), filepath.Join(t.TempDir(), "calls")
	real, err := store.Runner.Find("ssh")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte("#!/bin/sh\necho >>"+calls+"\nexec "+real+" \"$@\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	path := ""
	for _, entry := range store.Runner.Env {
		if value, ok := strings.CutPrefix(entry, "PATH="); ok {
			path = value
		}
	}
	env := append(store.Runner.Env, "PATH="+bin+":"+path)
	asked := func(args ...string) int {
		t.Helper()
		_ = os.Remove(calls)
		var out, errs bytes.Buffer
		if code := Run(t.Context(), Process{Args: args, Env: env, Dir: store.Runner.Dir, Stdout: &out, Stderr: &errs}); code != 0 {
			t.Fatalf("%q: exit code %d\n%s", args, code, errs.String())
		}
		lines, err := os.ReadFile(calls)
		if err != nil {
			t.Fatal(err)
		}
		return len(lines)
	}
	one, all := asked("explain", ref, "node-7"), asked("explain", ref)
	if one > 6 || all < 40 { // four for each node, and two for the run
		t.Errorf("ssh is run %d times for one node of 40, %d times for all", one, all)
	}
}

// The evaluation of the second system ends only after the first one is built.
func TestBuildDuringEvaluation(t *testing.T) {
	store := nixtest.New(t)
	marker := filepath.Join(store.Runner.Dir, "built")
	ref := store.Flake(t, `{ nodes = [
	  { name = "a"; toplevel = system "a" { args = [ "-c" "echo >`+marker+`; echo >$out" ]; }; }
	  { name = "b"; toplevel = system (builtins.readFile (system "wait" { PATH = "`+os.Getenv("PATH")+`"; args = [ "-c" "until test -e `+marker+`; do sleep 0.1; done; printf b >$out" ]; })) { }; }
	]; }`) + "#nodes"
	var out, errs bytes.Buffer
	code := Run(t.Context(), Process{Args: []string{ref, "--goal", "build", "--eval-processes", "1", "--eval-timeout", "2m"}, Env: store.Runner.Env, Dir: store.Runner.Dir, Stdout: &out, Stderr: &errs})
	if code != 0 || !strings.Contains(out.String(), "2 nodes") {
		t.Errorf("exit code %d\n%s%s", code, out.String(), errs.String())
	}
}

// What is wrong with the settings is known before any system is evaluated.
func TestMistakesBeforeSystems(t *testing.T) {
	store := nixtest.New(t)
	ref := store.Flake(t, `{ nodes = [ { name = "web"; toplevel = builtins.trace "EVALUATED" (system "web" {}); } ]; }`) + "#nodes"
	for _, test := range []struct {
		args []string
		env  string
		want string
	}{
		{[]string{"--on", "wbe"}, "", `"wbe" selects no node; did you mean "web"?`},
		{nil, `DEPLOY_SSH_NODES={"nodes":{"wbe":{}}}`, `nodes.wbe: the flake has no such node; did you mean "web"?`},
		{[]string{"--store-path", "wbe=" + store.Dir + "/x"}, "", "wbe"},
		{nil, "DEPLOY_SSH_EVAL_PROCESSES=0", "a whole number, at least 1"},
		{[]string{"--goal", "push"}, "DEPLOY_SSH_KEY=/nowhere/key", "/nowhere/key"},
	} {
		var out, errs bytes.Buffer
		args := append([]string{ref, "--goal", "build"}, test.args...)
		code := Run(t.Context(), Process{Args: args, Env: append(store.Runner.Env, test.env), Dir: store.Runner.Dir, Stdout: &out, Stderr: &errs})
		beside := strings.HasPrefix(test.env, "DEPLOY_SSH_KEY") // ssh checks keys during the evaluation, so either can be first
		if code == 0 || !strings.Contains(errs.String(), test.want) || !beside && strings.Contains(errs.String(), "EVALUATED") {
			t.Errorf("%q %s: exit code %d, want %s\n%s%s", test.args, test.env, code, test.want, out.String(), errs.String())
		}
	}
}

// Secrets are read before a system is evaluated, also by a program that has to be built for that.
func TestProgramsThatReadSecrets(t *testing.T) {
	for _, tt := range []struct{ name, builder, want string }{
		// BusyBox's shell would become chmod, which closes its output before it exits, and Nix kills a builder that does so.
		{"one that builds", `printf '#!/bin/sh\necho read >%s; echo secret' MARKER >$out; chmod +x $out; exit`, "read the secrets of web"},
		{"one that doesn't", "echo no; exit 1", "read the secrets of web: building"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			store := nixtest.New(t)
			marker := filepath.Join(store.Runner.Dir, "read")
			ref := store.Flake(t, `{ nodes.web = { host = "127.0.0.1"; ssh.options = [ "Port=1" ]; toplevel = system "web" {};
			  secrets.a.command = [ "${system "reader" { PATH = "`+os.Getenv("PATH")+`"; args = [ "-c" ''`+strings.ReplaceAll(tt.builder, "MARKER", marker)+`'' ]; }}" ]; }; }`) + "#nodes"
			var out, errs bytes.Buffer
			code := Run(t.Context(), Process{Args: []string{"plan", ref, "--no-build"}, Env: store.Runner.Env, Dir: store.Runner.Dir, Stdout: &out, Stderr: &errs})
			_, err := os.Stat(marker)
			if code == 0 || !strings.Contains(errs.String(), tt.want) || (err == nil) != (tt.name == "one that builds") {
				t.Errorf("exit code %d, %v, want %s\n%s%s", code, err, tt.want, out.String(), errs.String())
			}
		})
	}
}
