package scenario_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
)

// asksFirst answers the question of --ask on a pseudo-terminal. The host runs .#good as generation 2.
func asksFirst(t *testing.T, w scenario.World, web1 *rig.Host) {
	const asked = `await 'grep -qF "[y/N]" /root/screen' >&2; `
	sh := func(script string, want int) string {
		t.Helper()
		out, err := w.Deployer.Run(t.Context(), "cd "+w.Flake+"; "+script)
		if err != nil || out.Code != want {
			t.Fatalf("%s: %v, exit code %d, want %d\n%s%s", script, err, out.Code, want, out.Stdout, out.Stderr)
		}
		return out.Stdout + out.Stderr
	}
	// What the script types prints is the input of the terminal.
	ask := func(args, types string, want int) string {
		t.Helper()
		call := "exec env --default-signal=INT " + w.Program + " " + args + " --ask --settle-time 0s"
		return sh("rm -f /root/screen; { "+types+"; } | TERM=dumb script -qefc "+shell.Line(call)+" /root/screen", want)
	}
	onHost := func(script string) string {
		t.Helper()
		out, err := web1.Sh(t.Context(), script)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	const state = "ls /nix/store /run/deploy-ssh; readlink /run/current-system /nix/var/nix/profiles/system; cat /nix/var/deploy-ssh-hold"
	before, reports := onHost(state), sh(w.Program+" report --list", 0)

	has(t, ask("apply .#slow", "echo y; "+asked+"echo", verdict.ExitFailed), "1 host to update", "Deploy web1? [y/N]", "cancelled")
	has(t, ask("apply .#slow", asked+`printf 'y\004\004'`, verdict.ExitFailed), "cancelled")
	has(t, ask("apply .#slow", asked+`printf '\003'; await 'grep -q interrupted /root/screen' >&2`, verdict.ExitInterrupted), "no host was changed")
	if screen := sh("echo y | setsid -w "+w.Program+" apply .#slow --ask -v", verdict.ExitUsage); !strings.Contains(screen, "no terminal") || strings.Contains(screen, "evaluating") {
		t.Errorf("without a terminal:\n%s", screen)
	}
	has(t, sh("DEPLOY_SSH_ASK=1 setsid -w "+w.Program+" apply .#slow", verdict.ExitUsage), "DEPLOY_SSH_ASK", "--yes")
	byDefault := shell.Line("CI= DEPLOY_SSH_ASK=1 " + w.Program + " switch .#slow web1")
	has(t, sh("rm -f /root/screen; { "+asked+"echo n; } | TERM=dumb script -qefc "+byDefault+" /root/screen", verdict.ExitFailed), "Deploy web1?", "cancelled")
	if screen := ask("apply .#good", ":", 0); !strings.Contains(screen, "nothing to do") || strings.Contains(screen, "[y/N]") {
		t.Errorf("with nothing to do:\n%s", screen)
	}
	if sh(w.Program+" report --list", 0) != reports {
		t.Error("a run without a yes has left a report")
	}
	sh("echo reviewed >/root/motd", 0)
	has(t, ask("apply .#putsFile", asked+"echo other >/root/motd; echo y", verdict.ExitFailed), "stale", "put.file has changed")
	if onHost(state) != before {
		t.Fatal("the host has changed")
	}

	has(t, ask("apply .#other --json >/root/records", asked+"echo yes", 0), "1 host to update")
	var planned, result string
	for line := range strings.Lines(sh("cat /root/records", 0)) {
		var r report.Record
		switch err := json.Unmarshal([]byte(line), &r); {
		case err != nil:
			t.Errorf("%q: %v", line, err)
		case r.Planned != nil:
			planned = r.Planned.Wanted
		case r.Result != nil && r.Result.Verdict == verdict.Switched:
			result = r.Result.Toplevel
		}
	}
	if runs := strings.TrimSpace(onHost("readlink -f /run/current-system")); planned != runs || result != runs {
		t.Errorf("the plan had %q, the result has %q, and the host runs %q", planned, result, runs)
	}
	has(t, sh(w.Program+" report", 0), "switched")

	meanwhile := func(args string) string { return asked + w.Program + " " + args + " >&2; echo y" }
	has(t, ask("apply .#slow", meanwhile("rollback .#good --settle-time 0s"), verdict.ExitFailed), "stale")
	has(t, ask("rollback .#good", asked+"echo y", 0), "2 → 1", "Roll back web1? [y/N]", "rolled back")
	// The host runs and boots what it did, but the way back leads elsewhere.
	sh(w.Program+" rollback .#good --to 3 --settle-time 0s", 0)
	has(t, ask("rollback .#good", meanwhile("exec .#good -- rm /nix/var/nix/profiles/system-1-link"), verdict.ExitFailed), "3 → 1", "stale", "it would roll back to")
}
