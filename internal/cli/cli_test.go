package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// call runs the program in this process. With an empty PATH it can check only the command line.
func call(t *testing.T, env []string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = Run(t.Context(), Process{Args: args, Env: append([]string{"PATH=/nowhere"}, env...), Dir: emptyCheckout(t), Stdout: &out, Stderr: &errs})
	return code, out.String(), errs.String()
}

func TestUsage(t *testing.T) {
	for _, tt := range []struct {
		args []string
		env  []string
		code int
		out  []string // in standard output
		err  []string // in standard error
	}{
		{args: []string{"version"}, out: []string{"deploy-ssh " + Version}},
		{args: []string{"--version"}, out: []string{"deploy-ssh " + Version}},
		{args: []string{"--help", "all"}, out: []string{"FLAKE#NODES", settings.KeyNodes, "130", "--goal"}},
		{args: []string{"apply", "--help", "all"}, out: []string{"--lock-attempts", "--confirm-timeout", "-p, --parallel", "--max-failures N|P%"}},
		{args: nil, code: 2, err: []string{"no flake in this folder", "nix flake init"}},
		{args: []string{".#nodes", ".#others"}, code: 2, err: []string{"after --"}},
		{args: []string{".#nodes", "--goal", "fly"}, code: 2, err: []string{"fly", "dry-activate"}},
		{args: []string{".#nodes", "--reboot=needed", "--goal", "boot"}, code: 2, err: []string{"--reboot=needed can't be used with --goal boot"}},
		{args: []string{".#nodes", "--reboot=soon"}, code: 2, err: []string{"write always, needed or never"}},
		{args: []string{".#nodes", "--reboot", "needed"}, code: 2, err: []string{"write --reboot=needed"}},
		{args: []string{".#nodes", "--reboot", "--confirm-timeout", "1m"}, code: 2, err: []string{"add --goal switch"}},
		{args: []string{".#nodes", "--reboot", "--goal", "test"}, code: 2, err: []string{"--reboot can't be used with --goal test"}},
		{args: []string{".#nodes", "--confirm-timeout", "5s", "--goal", "boot"}, code: 2, err: []string{"--confirm-timeout can't be used with --goal boot"}},
		{args: []string{".#nodes", "--settle-time", "-1s"}, code: 2, err: []string{"--settle-time -1s"}},
		{args: []string{".#nodes", "--copy-timeout", "0s"}, code: 2, err: []string{"--copy-timeout 0s"}},
		{args: []string{".#nodes", "--probe-age", "0s"}, code: 2, err: []string{"--probe-age 0s"}},
		{args: []string{".#nodes", "-p", "-1"}, code: 2, err: []string{"--parallel -1: write a number of nodes, or 0 for all"}},
		{args: []string{".#nodes", "-p", "many"}, code: 2, err: []string{"many"}},
		{args: []string{".#nodes", "--canary", "-1"}, code: 2, err: []string{"--canary -1"}},
		{args: []string{".#nodes", "--batch", "-1"}, code: 2, err: []string{"--batch -1"}},
		{args: []string{".#nodes", "--pause", "-1s"}, code: 2, err: []string{"--pause -1s"}},
		{args: []string{".#nodes", "--max-failures", "101%"}, code: 2, err: []string{"101%", "at most 100%"}},
		{args: []string{".#nodes", "--max-failures", "-1"}, code: 2, err: []string{"-1", "such as 10%"}},
		{args: []string{".#nodes", "--strategy", "all"}, code: 2, err: []string{"all", "lockstep"}},
		{args: []string{".#nodes", "--strategy", "serial", "-p", "2"}, code: 2, err: []string{"--strategy serial with --parallel 2"}},
		{args: []string{".#nodes", "-p", "4", "--batch", "2"}, code: 2, err: []string{"--batch 2 with --parallel 4"}},
		{args: []string{".#nodes", "--goal", "build", "--canary", "1"}, code: 2, err: []string{"--canary can't be used with --goal build"}},
		{args: []string{".#nodes", "--via-cache-key", "k:A"}, code: 2, err: []string{"--via-cache-key needs --via-cache"}},
		{args: []string{".#nodes", "--via-cache-push", "attic", "--via-cache-key", "k:A", "--via-cache-fetch", "https://c"}, code: 2, err: []string{"--via-cache-fetch needs --via-cache"}},
		{args: []string{".#nodes", "--via-cache", "https://c", "--via-cache-key", "k:A"}, code: 2, err: []string{`--via-cache-key "k:A"`, "NAME:BASE64"}},
		{args: []string{".#nodes", "--via-cache", "ssh://c"}, code: 2, err: []string{"a binary cache"}},
		{args: []string{".#nodes", "--via-cache", "https://ci:hunter2@c"}, code: 2, err: []string{"each host would get the password", "--via-cache-fetch"}},
		{args: []string{".#nodes", "--via-cache", "file:///srv/cache"}, code: 2, err: []string{"--via-cache-fetch"}},
		{args: []string{".#nodes", "--lock-attempts", "0"}, code: 2, err: []string{"at least 1"}},
		{args: []string{".#nodes", "--option", "cores"}, code: 2, err: []string{"cores"}},
		{args: []string{".#nodes", "--no-such-flag"}, code: 2, err: []string{"no-such-flag"}},
		{args: []string{"rollback", ".#nodes", "--to", "-1"}, code: 2, err: []string{"--to -1: must be at least 1"}},
		{args: []string{"rollback", ".#nodes", "--goal", "build"}, code: 2, err: []string{"on the host already"}},
		{args: []string{"exec", "--help", "all"}, out: []string{"-- COMMAND", "sh -c", "130", "--nix-arg"}},
		{args: []string{"exec", ".#nodes"}, code: 2, err: []string{"command to run after --"}},
		{args: []string{"exec", ".#nodes", "--"}, code: 2, err: []string{"command to run after --"}},
		{args: []string{"exec", ".#nodes", "uptime"}, code: 2, err: []string{"command to run after --"}},
		{args: []string{"exec", ".", "..", "--", "uptime"}, code: 2, err: []string{"one flake reference"}},
		{args: []string{"exec", "nodes", "--", "uptime"}, code: 2, err: []string{".#nodes"}},
		{args: []string{"exec", ".#nodes", "--", "--uptime"}, code: 2, err: []string{`"--uptime" is not a program`}},
		{args: []string{"exec", ".#nodes", "-p", "-1", "--", "uptime"}, code: 2, err: []string{"--parallel -1"}},
		{args: []string{"exec", ".#nodes", "--timeout", "-1s", "--", "uptime"}, code: 2, err: []string{"--timeout -1s"}},
		{args: []string{".#nodes", "--combined", "--on", "web"}, code: 2, err: []string{"--combined can't be used with a selection"}},
		{args: []string{".#nodes", "--combined", "--retry-failed"}, code: 2, err: []string{"--combined can't be used with --retry-failed"}},
		{args: []string{"check", ".#nodes", "web", "--combined"}, code: 2, err: []string{"--combined can't be used with a selection"}},
		{args: []string{".#nodes", "--report", "x", "--no-report"}, code: 2, err: []string{"--report and --no-report"}},
		{args: []string{".#nodes", "--retry-failed"}, env: []string{"XDG_STATE_HOME=" + t.TempDir()}, code: 2, err: []string{"/deploy-ssh has no report of an earlier apply of this map"}},
		{args: []string{".#nodes", "--retry-failed"}, code: 2, err: []string{"a directory with --report DIR"}},
		{args: []string{"plan", "git+https://me:t0ps@git.example/fleet#nodes", "--out", "p"}, code: 2, err: []string{"--out p: the flake reference contains a password or token"}},
		{args: []string{"plan", "--help", "all"}, out: []string{"--out FILE", "--dry-activate", "--no-build", "apply --plan fleet.plan", "130"}},
		{args: []string{"plan"}, code: 2, err: []string{".#nodes"}},
		{args: []string{"plan", ".#nodes", "--no-build", "--out", "x"}, code: 2, err: []string{"--out with --no-build"}},
		{args: []string{"plan", ".#nodes", "--out", "nowhere/x"}, code: 2, err: []string{"--out nowhere/x", "no such file"}},
		{args: []string{"plan", ".#nodes", "--out", "/dev/null"}, code: 2, err: []string{"not a regular file"}},
		{args: []string{"plan", ".#nodes", "--build-timeout", "0s"}, code: 2, err: []string{"--build-timeout 0s"}},
		{args: []string{"apply", "--plan", "/nowhere/x"}, code: 2, err: []string{"reading the plan /nowhere/x", "no such file"}},
		{args: []string{"--plan", "/dev/null"}, code: 2, err: []string{"not a regular file"}},
		{args: []string{"apply", ".#nodes", "--plan", "x"}, code: 2, err: []string{`the plan names its map`}},
		{args: []string{"--plan", "x", "--on", "web"}, code: 2, err: []string{"--on can't be used with --plan"}},
		{args: []string{"--plan", "x", "--store-path", "web=/x"}, code: 2, err: []string{"--store-path can't be used with --plan"}},
		{args: []string{"--plan", "x", "--goal", "build"}, code: 2, err: []string{"--goal build can't be used with --plan"}},
		{args: []string{"apply", "--plan", "x", "--retry-failed"}, code: 2, err: []string{"--retry-failed can't be used with --plan"}},
		{args: []string{"report", "--report", "none"}, code: 2, err: []string{"there is no report in"}},
		{args: []string{"report", "x", "--list"}, code: 2, err: []string{"--list shows all runs"}},
		{args: []string{".#nodes"}, env: []string{"DEPLOY_SSH_USR=x"}, code: 2, err: []string{"DEPLOY_SSH_USR", "DEPLOY_SSH_USER"}},
		{args: []string{".#nodes"}, code: 2, err: []string{"nix", "hint: install nix and ssh on this machine"}},
	} {
		code, out, errs := call(t, tt.env, tt.args...)
		if code != tt.code {
			t.Errorf("%q %q: exit code %d, want %d\n%s%s", tt.env, tt.args, code, tt.code, out, errs)
		}
		for _, word := range tt.out {
			if !strings.Contains(out, word) {
				t.Errorf("%q: standard output lacks %q:\n%s", tt.args, word, out)
			}
		}
		for _, word := range tt.err {
			if !strings.Contains(errs, word) {
				t.Errorf("%q %q: standard error lacks %q:\n%s", tt.env, tt.args, word, errs)
			}
		}
		if tt.code != 0 && out != "" {
			t.Errorf("%q: standard output of a usage error: %s", tt.args, out)
		}
	}
}

func TestSchemaIsJSON(t *testing.T) {
	code, out, errs := call(t, nil, "schema")
	if code != 0 || !json.Valid([]byte(out)) {
		t.Errorf("exit code %d, %s, not JSON:\n%.200s", code, errs, out)
	}
}

func TestJoinOptions(t *testing.T) {
	for _, tt := range []struct{ in, want string }{
		{".#nodes --option cores 4 --json", ".#nodes --option=cores=4 --json"},
		{".#nodes --option cores=4 --json", ".#nodes --option cores=4 --json"},
		{".#nodes -- --option cores 4", ".#nodes -- --option cores 4"},
		{".#nodes --option", ".#nodes --option"},
	} {
		if got := strings.Join(joinOptions(strings.Fields(tt.in)), " "); got != tt.want {
			t.Errorf("joinOptions(%s) = %s, want %s", tt.in, got, tt.want)
		}
	}
}

// The exit code of an interrupted run is 130, even if the run had done nothing yet.
func TestInterruptedBeforeWork(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var errs bytes.Buffer
	code := Run(ctx, Process{Args: []string{".#nodes"}, Env: []string{"PATH=" + t.TempDir()}, Stdout: &bytes.Buffer{}, Stderr: &errs})
	if code != verdict.ExitInterrupted {
		t.Errorf("exit code %d, want 130\n%s", code, errs.String())
	}
}

// Every verb has a description and examples, and the examples are command lines.
func TestEveryVerbIsDescribed(t *testing.T) {
	root := Root()
	for _, cmd := range append(root.Commands(), root) {
		if cmd.Short == "" || cmd.Example == "" {
			t.Errorf("%s: a first line and examples are wanted in its command", cmd.Name())
		}
		for line := range strings.Lines(cmd.Example) {
			text, _, _ := strings.Cut(strings.TrimSpace(line), "    ")
			words := strings.Fields(strings.NewReplacer("'", "", `"`, "").Replace(text))
			if len(words) == 0 {
				continue
			}
			if words[0] != root.Name() {
				t.Errorf("%s: the example %q does not begin with the program's name", cmd.Name(), text)
				continue
			}
			if err := Parse(words[1:]); err != nil {
				t.Errorf("%s: the example %q: %v", cmd.Name(), text, err)
			}
		}
	}
}

func TestParse(t *testing.T) {
	got := map[string]bool{}
	want := map[string]bool{}
	for line, good := range map[string]bool{
		".#nodes": true, "apply .#nodes --option cores 4 -- --refresh": true, "status --help": true,
		"apply": true, "-v": false, ".#nodes --gaol boot": false, "aply .#nodes": false, ".#nodes --goal fly": false, "rollback .#nodes --to 0": false,
	} {
		want[line] = good
		got[line] = Parse(strings.Fields(line)) == nil
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

// emptyCheckout is a folder without a flake, in which the search for one ends before it reaches /tmp.
func emptyCheckout(t *testing.T) string {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, ".git"), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}
