package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestDiffFlags(t *testing.T) {
	for line, want := range map[string]string{
		"diff --from 3 --to main":    "both be generations",
		"diff --from=":               "--from is empty",
		"diff --to 0":                "generations begin at 1",
		"diff --to 3 --out x":        "--out can't be used",
		"diff --from main --local":   "--local can't be used",
		"diff --from main --reboot":  "--reboot can't be used",
		"gc web --dry-run --ask":     "nothing to confirm",
		"gc web --keep-days -1":      "--keep-days -1",
		"gc web --untrusted":         "needs a map that you trust",
		"history @eu":                "history reads a flake only with --hosts",
		"report 20260131T120000-0ab": "no report",
	} {
		if code, _, errs := call(t, []string{"HOME=/nowhere"}, strings.Fields(line)...); code != 2 || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d; want %q\n%s", line, code, want, errs)
		}
	}
}

// The maps of two revisions differ in everything but their systems.
func TestDiffOfRevisions(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	f := newFleetOnPaper(t, `{ nodes = import ./nodes.nix node; }`)
	ran := filepath.Join(t.TempDir(), "ran")
	commit := func(other, text string) {
		t.Helper()
		nodes := `node: { ` + other + ` same = node "same" // { after = [ { name = "steady"; put = { path = "/srv/a"; file = ./steady; }; } ]; };
			web = node "web" // { optional = true; deploy.buildOnTarget = true;
				secrets.token.command = [ "touch" "` + ran + `" "` + text + `" ];
				before = [ { name = "drain"; on = "deployer"; check = { on = "deployer"; run = "touch ` + ran + `"; }; run = "echo ` + text + `"; } ];
				after = [ { name = "page"; put = { path = "/srv/page"; file = ./page; }; } ];
			}; }`
		for name, content := range map[string]string{"nodes.nix": nodes, "page": text, "steady": "steady"} {
			if err := os.WriteFile(filepath.Join(f.dir, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		git := exec.Command("sh", "-ec", "git init -q; git add .; git -c user.name=Ann -c user.email=ann@example.org commit -qm change")
		git.Dir = f.dir
		if out, err := git.CombinedOutput(); err != nil {
			t.Fatal(err, string(out))
		}
	}
	commit(`gone = node "gone";`, "hunter1")
	commit(`fresh = node "fresh";`, "hunter2")
	f.says(t, "diff --to HEAD --detailed-exitcode", 6, "would update token", `"drain" was changed`, "/srv/page", "this node is new", "removed from the map", "3 of 4 nodes changed")
	f.says(t, "diff --to HEAD --markdown", 0, `\| fresh +\| added`, `\| gone +\| removed`)
	f.says(t, "diff same --from HEAD~1 --detailed-exitcode", 0, "0 of 1 node changed")
	f.says(t, "diff fresh --from HEAD~1", 0, "this node is new")
	f.says(t, "diff --from nowhere", 2, `git has no commit "nowhere"`)
	for _, form := range []string{"-v", "--json", "--markdown"} {
		if _, out, errs, _ := f.run(t, nil, "diff --to HEAD --diff "+form); strings.Contains(out+errs, "hunter") {
			t.Errorf("%s shows a content:\n%s%s", form, out, errs)
		}
	}
	if _, err := os.Stat(ran); err == nil {
		t.Error("a command of the map has run")
	}
}

// A secret that a command prints may also be in a file of the system. Without running the command, nothing could hide it there.
func TestDiffOfRevisionsWithUnreadSecrets(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	f := newFleetOnPaper(t, `{ nodes.web = {
		secrets.token.command = [ "false" ];
		toplevel = derivation {
			name = "nixos-system-web"; system = "`+nixtest.Platform()+`"; builder = "/bin/sh";
			args = [ "-c" "PATH=`+os.Getenv("PATH")+`; mkdir -p $out/etc; echo ${builtins.readFile ./text} >$out/etc/motd" ];
		};
	}; }`)
	git := exec.Command("sh", "-ec", "git init -q; printf hunter1 >text; git add .; git -c user.name=Ann -c user.email=ann@example.org commit -qm one; printf hunter2 >text")
	git.Dir = f.dir
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	f.says(t, "diff --from HEAD --diff --no-secrets", 0, `\+hunter2`)
	if _, out, errs, _ := f.run(t, nil, "diff --from HEAD --diff"); strings.Contains(out+errs, "hunter") || !strings.Contains(out, "--no-secrets") {
		t.Errorf("without the secret:\n%s%s", out, errs)
	}
}

// Each node changes one setting, and no system changes.
func TestDiffOfRevisionsShowsSettings(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	f := newFleetOnPaper(t, `{ nodes = import ./nodes.nix node; }`)
	rows := []struct{ before, after, want string }{
		{``, `deploy.refuseDangers = false;`, "deploy.refuseDangers changes from true (the default) to false"},
		{``, `deploy.acceptDangers = [ "state-directory" ];`, "deploy.acceptDangers gains state-directory"},
		{``, `deploy.confirmTimeout = "0";`, "deploy.confirmTimeout changes from 2m0s to 0s"},
		{``, `deploy.reboot = "never";`, "deploy.reboot changes from never (the default) to never"},
		{`deploy.autoRollback = true;`, `deploy.autoRollback = "unless-upgraded";`, "deploy.autoRollback changes from true to unless-upgraded"},
		{`deploy.keepGenerations = 9;`, ``, "deploy.keepGenerations changes from 9 to unset"},
		{`host = "a.invalid";`, `host = "b.invalid";`, "host changes from a.invalid to b.invalid"},
		{``, `manual = true;`, "manual changes from unset to true"},
		{`ignoreUnits = [ "a.service" "b.service" ];`, `ignoreUnits = [ "a.service" "c.service" ];`, "ignoreUnits gains c.service and loses b.service"},
		{`ssh.options = [ "Port=1" "Tag=hunter" ];`, `ssh.options = [ "Tag=hunter" "Port=1" ];`, "ssh.options has another order"},
		{`facts.f.run = "echo hunter1";`, `facts.f.run = "echo hunter2";`, `the fact "f" was changed`},
		{
			`ssh.user = "ann"; elevate = { program = "sudo"; password.command = [ "echo" "hunter1" ]; };`,
			`ssh.user = "ann"; elevate = { program = "sudo"; password.command = [ "echo" "hunter2" ]; };`, "the setting elevate changes",
		},
		{``, `deploy.confirmTimeout = "2m"; ignoreUnits = [ ]; facts = { };`, ""},
		{`ssh.options = [ "UserKnownHostsFile=${toString ./flake.nix}" ];`, `ssh.options = [ "UserKnownHostsFile=${toString ./flake.nix}" ];`, ""},
	}
	before, after := `plain: let node = name: plain name // { inherit name; }; in [ (node "gone")`, `plain: let node = name: plain name // { inherit name; }; in [`
	for i, row := range rows {
		before += fmt.Sprintf(` (node "n%d" // { %s })`, i, row.before)
		after += fmt.Sprintf(` (node "n%d" // { %s })`, i, row.after)
	}
	git := exec.Command("sh", "-ec", `echo "$1" >nodes.nix; git init -q; git add .; git -c user.name=Ann -c user.email=ann@example.org commit -qm one; echo "$2" >nodes.nix`,
		"sh", before+` (node "x") (node "y") ]`, after+` (node "y") (node "x") ]`)
	git.Dir = f.dir
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	_, out, errs, _ := f.run(t, nil, "diff --from HEAD --json")
	if strings.Contains(out+errs, "hunter") {
		t.Errorf("a private value is shown:\n%s%s", out, errs)
	}
	got := map[string]gjson.Result{}
	for line := range strings.Lines(out) {
		got[gjson.Get(line, "planned.node").Str] = gjson.Get(line, "planned")
	}
	check := func(node, want string) {
		warnings, isUnchanged := got[node].Get("warnings").Array(), got[node].Get("verdict").Str == "unchanged"
		if isUnchanged != (want == "") || want != "" && (len(warnings) != 1 || !strings.HasPrefix(warnings[0].Str, want)) {
			t.Errorf("%s: expected %q, got %s\n%s", node, want, got[node].Raw, errs)
		}
	}
	for i, row := range rows {
		check(fmt.Sprint("n", i), row.want)
	}
	check("x", "the setting order changes")
	f.says(t, "diff n0 n1 --from HEAD --markdown", 0, "2 of 2 nodes changed", "refuseDangers", "acceptDangers")
}
