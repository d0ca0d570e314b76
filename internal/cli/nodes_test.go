package cli

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// fleetOnPaper is a flake whose hosts never answer. It uses the real Nix and ssh.
type fleetOnPaper struct {
	dir, contacted string
	env            []string
}

func newFleetOnPaper(t *testing.T, outputs string) fleetOnPaper {
	tooltest.Need(t, "ssh")
	store := nixtest.New(t)
	f := fleetOnPaper{contacted: filepath.Join(store.Runner.Dir, "contacted")}
	config := filepath.Join(store.Runner.Dir, "config")
	if err := os.WriteFile(config, []byte("ProxyCommand touch "+f.contacted+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f.dir = strings.TrimPrefix(store.Flake(t, `let node = name: { host = "${name}.invalid"; toplevel = system name { }; }; in `+outputs), "path:")
	f.env = append([]string{"DEPLOY_SSH_CONFIG=" + config}, store.Runner.Env...)
	return f
}

// run runs a command line, whose first words may set variables. It also reports whether ssh has tried to connect.
func (f fleetOnPaper) run(t *testing.T, stdin io.Reader, line string) (code int, stdout, stderr string, contacted bool) {
	args, env := strings.Fields(line), f.env[:len(f.env):len(f.env)]
	for strings.Contains(args[0], "=") {
		env, args = append(env, args[0]), args[1:]
	}
	var out, errs bytes.Buffer
	code = Run(t.Context(), Process{Args: args, Env: env, Dir: f.dir, Stdin: stdin, Stdout: &out, Stderr: &errs})
	return code, out.String(), errs.String(), os.Remove(f.contacted) == nil
}

// takenBy returns the goal and the nodes of a run's JSON records.
func takenBy(records string) string {
	goal := ""
	for line := range strings.Lines(records) {
		var r report.Record
		switch {
		case json.Unmarshal([]byte(line), &r) != nil:
		case r.Run != nil:
			goal = r.Run.Goal
		case r.Plan != nil:
			return strings.TrimSpace(goal + " " + strings.Join(r.Plan.Nodes, ","))
		}
	}
	return ""
}

func TestWhichNodesACommandTakes(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{
		nodes = { web = node "web" // { tags = [ "eu" ]; }; db-1 = node "db" // { tags = [ "eu" ]; }; test = node "test"; lab = node "lab"; os = node "os"; };
		lab = { one = node "one"; two = node "two"; };
	}`)
	if err := os.MkdirAll(filepath.Join(f.dir, "web"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		line string
		// takes is the goal and the nodes; empty if the command is refused.
		takes, says string
		typed       bool // in a terminal
	}{
		{line: "apply web db-1", takes: "switch db-1,web"},
		{line: "apply web boot .", takes: "boot web"},
		{line: "apply --on lab web", takes: "switch lab,web"},
		{line: "status @eu --exclude web --no-eval", takes: "db-1"},
		{line: "rollback test", takes: "switch test"},
		{line: "diff web --no-build", takes: "web"},
		{line: "generations web", takes: "web"},
		{line: "secrets web", takes: "secrets web"},
		{line: "facts web os", takes: "web"},
		{line: "facts @eu", takes: "db-1,web"},
		{line: "facts os", takes: "db-1,lab,os,test,web"},
		{line: "apply wbe", says: `did you mean "web"`},
		{line: "apply web wbe", says: `"wbe"`},

		{line: "switch test", takes: "switch test", typed: true},
		{line: "boot --all --exclude @eu", takes: "boot lab,os,test"},
		{line: "build", takes: "build db-1,lab,os,test,web"},
		{line: "switch", says: "--all means: db-1, lab, os, test, web"},
		{line: "boot . --exclude web", says: "--all"},
		{line: "switch .#lab", says: "--all means: one, two"},

		{line: "apply .#db-1", takes: "switch db-1", typed: true},
		{line: "switch --flake .#web", takes: "switch web"},
		{line: "rollback .#test", takes: "switch test"},
		{line: "apply .#wbe", says: `did you mean "web"`},
		{line: "apply .#web --all", says: "does not provide attribute"},
		{line: "apply .#web --on lab", says: "does not provide attribute"},
		{line: ".#web", says: "a node needs a command"},

		{line: "apply .#lab", typed: true, says: "write --on lab"},
		{line: "apply .#lab", says: `"lab" is a node map and a node`},
		{line: "apply .#lab --all", typed: true, takes: "switch one,two"},
		{line: "apply web/", typed: true, says: "for the node, write --on web"},
		{line: "secrets web/", typed: true, says: "for the node, write --on web"},
		{line: "apply web/", says: `"web/" is a folder`},
		{line: "apply web/ lab", typed: true, takes: "switch lab"},
		{line: "apply test", typed: true, says: "--goal test\n  for the node, write --on test"},
		{line: "apply test --on web", typed: true, says: "is a goal and a node"},
		{line: "apply test --on web", says: `"test" is a goal and a node`},
		{line: "apply --goal test --on web", takes: "test web"},
		{line: "apply test", says: "is a goal and a node"},
		{line: "apply web test", says: "is a goal and a node"},
	} {
		var stdin io.Reader
		if tt.typed {
			stdin = someTerminal(t)
		}
		code, stdout, stderr, contacted := f.run(t, stdin, tt.line+" --json")
		refused := code == 2 && !contacted
		if got := takenBy(stdout); got != tt.takes || refused != (tt.takes == "") || !strings.Contains(stderr, tt.says) {
			t.Errorf("%s: took %q with exit code %d; want %q and %q:\n%s", tt.line, got, code, tt.takes, tt.says, stderr)
		}
	}
	for line, want := range map[string]string{
		"list @eu":                       "db-1   root@db.invalid  @eu\nweb    root@web.invalid  @eu\n",
		"list " + f.dir + "#lab two":     "two   root@two.invalid\n",
		"list .#web --json":              `"destination": "root@web.invalid"`,
		"__complete apply web @":         "@eu\tdb-1, web\n:",
		"__complete switch t":            "test\t",
		"__complete ssh .#lab o":         "one\t",
		"__complete status web .#lab tw": "two\t",
	} {
		if code, stdout, stderr, contacted := f.run(t, nil, line); code != 0 || contacted || !strings.Contains(stdout, want) {
			t.Errorf("%s: exit code %d; want %q:\n%s%s", line, code, want, stdout, stderr)
		}
	}
	if _, stdout, _, _ := f.run(t, nil, "__complete apply t"); strings.Contains(stdout, "test") {
		t.Errorf("completion offers a node that apply would read as a goal:\n%s", stdout)
	}
	if code, _, stderr, contacted := f.run(t, nil, "ssh @eu"); code != 2 || contacted {
		t.Errorf("ssh to two nodes: exit code %d\n%s", code, stderr)
	}
	if code, stdout, stderr, contacted := f.run(t, nil, "ssh web"); code != exitNoLogin || !contacted || !strings.Contains(stdout+stderr, "web") {
		t.Errorf("ssh to a host that is down: exit code %d\n%s%s", code, stdout, stderr)
	}
}

// A run of .#web belongs to the history of the map that has the node.
func TestRetryAfterNodeInRef(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes = { web = node "web"; db = node "db"; }; }`)
	f.run(t, nil, "apply .#web")
	if _, stdout, stderr, _ := f.run(t, nil, "apply --retry-failed --json"); takenBy(stdout) != "switch web" {
		t.Errorf("took %q:\n%s", takenBy(stdout), stderr)
	}
}

// CI stands for "no terminal" here, because the test itself may have one.
func TestAskingByDefault(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes = { rollout.ask = true; nodes.web = node "web"; }; plain.web = node "web"; }`)
	if _, _, stderr, _ := f.run(t, nil, "CI=true switch"); !strings.Contains(stderr, "--all") {
		t.Errorf("the missing selection must come first:\n%s", stderr)
	}
	for line, asks := range map[string]bool{
		"apply": true, "switch web": true, "boot .#web": true, "rollback web": true, "DEPLOY_NODE=web apply": true,
		"apply --yes": false, "rollback web -y": false, "apply --ask=false": false, "build": false, "apply push": false, "secrets": false,
		"apply .#plain": false, "DEPLOY_SSH_ASK=1 apply .#plain": true, "DEPLOY_SSH_ASK=1 apply -y": false, "DEPLOY_SSH_ASK=0 apply": false,
		"DEPLOY_CALLER=tofu apply": false, "DEPLOY_SSH_ASK=1 DEPLOY_NODE=db DEPLOY_OLD_SYSTEM= apply": false,
	} {
		code, stdout, stderr, contacted := f.run(t, nil, "CI=true "+line+" --json")
		refused := code == 2 && !contacted && strings.Contains(stderr, "add --yes")
		if refused != asks || (takenBy(stdout) == "") != asks {
			t.Errorf("%s: exit code %d; want a question: %v\n%s", line, code, asks, stderr)
		}
	}
}

func someTerminal(t *testing.T) *os.File {
	tooltest.Linux(t, "only there /dev/ptmx is a terminal by itself")
	terminal, err := os.Open("/dev/ptmx")
	if err != nil {
		t.Skip("no terminal here: ", err)
	}
	t.Cleanup(func() { _ = terminal.Close() })
	return terminal
}
