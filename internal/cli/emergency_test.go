package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestCommandAfterABrokenFlake(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	f := newFleetOnPaper(t, `{ nodes = import ./nodes.nix node; }`)
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(f.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	commit := func(nodes string) string {
		t.Helper()
		write("nodes.nix", nodes)
		git := exec.CommandContext(t.Context(), "sh", "-ec", `git init -q; git add .; git -c user.name=Ann -c user.email=ann@example.org commit -qm "change the nodes"; git rev-parse HEAD`)
		git.Dir, git.Env = f.dir, f.env
		hash, err := git.Output()
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(hash))
	}
	// suggests checks that a command fails and names the file, and that the command in its hint reaches the host.
	suggests := func(line, file, commit, end string) {
		t.Helper()
		code, _, stderr, contacted := f.run(t, nil, line)
		command := regexp.MustCompile(`(?m)^ +deploy-ssh (.*)$`).FindStringSubmatch(stderr)
		if code != 2 || contacted || !strings.Contains(stderr, file) || strings.Contains(stderr, "-source/") ||
			command == nil || !strings.HasSuffix(command[1], "?rev="+commit+"'"+end) {
			t.Fatalf("%s: exit code %d; want %s and a command with %s:\n%s", line, code, file, commit, stderr)
		}
		if _, _, stderr, contacted := f.run(t, nil, strings.ReplaceAll(command[1], "'", "")); !contacted {
			t.Errorf("%s contacted no host:\n%s", command[1], stderr)
		}
	}

	first := commit(`node: { web = node "web"; old = node "old"; }`)
	second := commit(`node: { web = node "web"; }`)
	if _, _, stderr, _ := f.run(t, nil, "rollback old"); strings.Contains(stderr, "rev=") {
		t.Errorf("a removed node comes back:\n%s", stderr)
	}
	f.run(t, nil, "apply web")
	if _, list, _, _ := f.run(t, nil, "report --list"); !strings.Contains(list, second[:8]+" change the nodes") || !strings.Contains(list, "By: ") {
		t.Errorf("the list of runs lacks the commit or the user:\n%s", list)
	}

	write("nodes.nix", `node: { web = node "web" // { toplevel = throw "typo"; }; }`)
	if _, _, stderr, _ := f.run(t, nil, "status web"); !strings.Contains(stderr, "deploy-ssh status --no-eval --on web\n") {
		t.Errorf("status has no next step for a system that doesn't evaluate:\n%s", stderr)
	}

	commit(`node: { web = node "web" }`)
	suggests("rollback web --to 3", "nodes.nix:1:", second, " --on web --to 3")
	suggests("gc web", "nodes.nix:1:", second, " --keep-generations 0 --on web")
	suggests("exec .#web -- uptime", "nodes.nix:1:", second, " --on web -- uptime")
	if _, _, stderr, _ := f.run(t, nil, "apply web"); strings.Contains(stderr, "rev=") {
		t.Errorf("apply suggests deploying an earlier commit:\n%s", stderr)
	}

	here := pipeline.Deployer{Env: f.env, Dir: f.dir}
	dir, err := pipeline.ReportDir(here, "")
	if err != nil {
		t.Fatal(err)
	}
	deployed := history.NewWriter(dir, history.Head{
		Verb: "apply", Goal: "switch", Map: pipeline.MapSum(here, ".", nil, false), Time: time.Now(), Origin: history.Origin{Revision: &host.Revision{Commit: first}},
	})
	defer deployed.Close()
	if err := deployed.Handle(report.Record{Result: &report.Result{Node: "web", Verdict: verdict.Switched}}); err != nil {
		t.Fatal(err)
	}
	write("nodes.nix", `node: { web = node "web" // { hots = "a"; }; }`)
	suggests("ssh web", "hots", first, " --on web")
	write("flake.nix", "{ outputs = ")
	suggests("status --no-eval", "flake.nix:1:", first, " --no-eval")

	if err := os.RemoveAll(filepath.Join(f.dir, ".git")); err != nil {
		t.Fatal(err)
	}
	if _, _, stderr, _ := f.run(t, nil, "rollback path:. web"); !strings.Contains(stderr, "nixos-rebuild switch --rollback") {
		t.Errorf("without git there is no next step:\n%s", stderr)
	}
}
