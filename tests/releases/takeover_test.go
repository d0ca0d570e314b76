package releases

import (
	_ "embed"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed takeover.nix
var takeoverFlake string

var allReleases = flag.Bool("all-releases", false, "take over hosts from every release, and not only from the oldest and the newest")

// programOf builds the program of a release from the history of git.
func programOf(t *testing.T, commit string) []byte {
	dir := t.TempDir()
	build := exec.CommandContext(t.Context(), "sh", "-ec", `git -C ../.. archive "$1" | tar -xC "$2"; cd "$2"; CGO_ENABLED=0 go build -trimpath -ldflags="-s -w" -o program ./cmd/deploy-ssh`, "sh", commit, dir)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building %s, which needs a clone with its whole history: %v\n%s", commit, err, out)
	}
	program, err := os.ReadFile(filepath.Join(dir, "program"))
	if err != nil {
		t.Fatal(err)
	}
	return program
}

// releasesToTakeOver returns the commits of the releases that the flags select.
func releasesToTakeOver(t *testing.T) []string {
	if *record != "" {
		return []string{*record}
	}
	var commits []string
	for line := range strings.Lines(read(t, "commits.txt")) {
		commits = append(commits, strings.Fields(line)[1])
	}
	if *allReleases {
		return commits
	}
	return []string{commits[0], commits[len(commits)-1]}
}

// A release deploys a real host, writes a plan and is killed during a switch. Today's program takes over.
func TestTakingOver(t *testing.T) {
	tooltest.Slow(t)
	commits := releasesToTakeOver(t)
	newest := commits[len(commits)-1]
	for _, commit := range commits {
		t.Run(commit, func(t *testing.T) {
			if commit != newest {
				tooltest.Weekly(t)
			}
			t.Parallel()
			takeOver(t, commit)
		})
	}
}

func takeOver(t *testing.T, release string) {
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, takeoverFlake)
	if err := r.Deployer.WriteFile(t.Context(), "/usr/local/bin/released", programOf(t, release), 0o755); err != nil {
		t.Fatal(err)
	}
	deployer, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	// The first release has no steps, secrets or stamps.
	nodes, full := ".#full", release != "192c3f1"
	if !full {
		nodes = ".#plain"
	}

	deployer(0, "printf one >version; printf sesame >/root/pw; released apply "+nodes, "switched")
	keepsHistory := strings.Contains(web(0, "ls /nix/var"), "deploy-ssh-history")
	stored := deployer(0, "cat /root/.local/state/deploy-ssh/run-*.jsonl")
	deployer(0, "deploy-ssh report --json", `"verdict":"switched"`)
	deployer(0, "deploy-ssh apply "+nodes+" --reboot=never --json", `"verdict":"unchanged"`)
	if full {
		deployer(0, "deploy-ssh status --json "+nodes, `"deployed":\{"user":"root"`, `"name":"pw","state":"same"`)
	}

	if keepsHistory {
		quickly := " --settle-time 0s"
		if !strings.Contains(deployer(0, "released apply --help all || released apply --help"), "--settle-time") {
			quickly = " --settle 0s"
		}
		// Only the history shows that the release has left this generation, which a rollback must skip.
		deployer(0, "printf bad >version; released apply "+nodes+quickly+"; released rollback "+nodes+quickly)
		if *record == release {
			write(t, filepath.Join("testdata", release, "history.txt"), web(0, "cat /nix/var/deploy-ssh-history"))
		}
		deployer(0, "printf next >version; released apply "+nodes+quickly+"; deploy-ssh rollback "+nodes+" --settle-time 0s")
		web(0, "readlink -f /run/current-system", "-one")
	}

	deployer(0, "printf two >version; released plan "+nodes+" --out /root/plan")
	if *record == release {
		write(t, filepath.Join("testdata", release, "report.jsonl"), stored)
		write(t, filepath.Join("testdata", release, "plan.json"), deployer(0, "cat /root/plan"))
	}
	deployer(0, "deploy-ssh apply --plan /root/plan --settle-time 0s --json", `"verdict":"switched"`)

	// The activation of this system waits until the test lets it go on.
	web(0, ": >/run/hold")
	deployer(0, "printf held >version; printf other >/root/pw; setsid released apply "+nodes+" >/root/log 2>&1 & echo $! >/root/pid")
	web(0, "timeout 240 sh -c 'until [ -s /run/began ]; do sleep 0.1; done'")
	deployer(0, `kill -KILL "$(cat /root/pid)"`)
	if full {
		deployer(5, "deploy-ssh status --json "+nodes, `"openSteps":\[[^]]*"drain"`)
	}
	deployer(0, "(deploy-ssh apply "+nodes+" --settle-time 0s --json && echo exit 0 || echo exit $?) >/root/log 2>&1 & "+
		"timeout 60 sh -c 'until grep -q probe /root/log; do sleep 0.1; done' || { cat /root/log; false; }")
	web(0, "rm /run/hold")
	deployer(0, "timeout 240 sh -c 'until grep -q ^exit /root/log; do sleep 0.1; done'; cat /root/log", `"verdict":"switched"`, "(?m)^exit 0$")
	web(0, "readlink -f /run/current-system /nix/var/nix/profiles/system; cat /nix/var/deploy-ssh-version", `-held\n.*-held\n1\n`)
	if full {
		web(0, "[ ! -e /run/drained ] && [ ! -e /nix/var/deploy-ssh/steps ] && cat /run/deploy-ssh-secrets/pw", "^other$")
	}

	web(0, "echo 2 >/nix/var/deploy-ssh-version")
	for _, verb := range []string{"apply", "rollback"} {
		deployer(1, "printf three >version; deploy-ssh "+verb+" "+nodes, "unusable", `newer\s+deploy-ssh`)
	}
	web(0, "! ls -d /nix/store/*-three && readlink -f /run/current-system", "-held")

	// The key that the release has saved outlasts the temporary folder.
	web(0, "rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh")
	deployer(1, "rm -rf /tmp/deploy-ssh-0; deploy-ssh apply "+nodes, "host-key-refused")
}
