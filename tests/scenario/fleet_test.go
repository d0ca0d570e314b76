package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Five nodes with five outcomes, however the output is taken: input order in the
// table, JSON that parses, no escape codes, the exit code of the table.
func (w rolloutWorld) fiveOutcomes(t *testing.T) {
	ctx := t.Context()
	// A saved key of another host stands for changed.
	if _, err := w.Deployer.Sh(ctx, "ssh-keygen -q -t ed25519 -N '' -f /root/foreign && echo \"j5 $(cut -d' ' -f1,2 /root/foreign.pub)\" >/root/.local/state/deploy-ssh/known_hosts"); err != nil {
		t.Fatal(err)
	}
	call := func(want int, command string) string {
		t.Helper()
		result, err := w.Deployer.Run(ctx, rig.Cmd{Args: []string{"/bin/bash", "-c", command}, Dir: rigworld.Flake})
		if err != nil {
			t.Fatal(err)
		}
		if result.Code != want {
			t.Errorf("%s: exit code %d, want %d\n%s%s", command, result.Code, want, result.Stdout, result.Stderr)
		}
		if strings.ContainsRune(result.Stdout+result.Stderr, '\x1b') {
			t.Errorf("%s: an escape code in the output:\n%q", command, result.Stdout+result.Stderr)
		}
		return result.Stdout
	}
	inOrder := func(table string, names ...string) {
		t.Helper()
		last := -1
		for _, name := range names {
			at := strings.Index(table, "\n"+name+" ")
			if at <= last {
				t.Errorf("%s is not in its place in the table:\n%s", name, table)
			}
			last = at
		}
	}
	records, errs, code := w.call(t, "deploy-ssh .#five --settle-time 0.5s")
	got, _ := outcomes(records)
	if want := "good switched, failing degraded, c1 unreachable, changed host-key-refused, already unchanged"; strings.Join(got, ", ") != want || code != verdict.ExitFailed {
		t.Errorf("exit code %d, results %q, want %q\n%s", code, got, want, errs)
	}
	inOrder(call(0, "deploy-ssh report"), "good", "failing", "c1", "changed", "already")
	// The others can be had again for little.
	const rest = "deploy-ssh .#five --exclude failing --settle-time 0s"
	inOrder(call(verdict.ExitFailed, "TERM=dumb "+rest), "good", "c1", "changed", "already")
	call(verdict.ExitFailed, rest+" >&-")
	call(verdict.ExitFailed, rest+" --json >/dev/full")
	call(verdict.ExitFailed, "set -o pipefail; "+rest+" --json | head -1")
	if out := call(verdict.ExitGood, "deploy-ssh .#five --on 'good,al*' --exclude already --settle-time 0s"); !strings.Contains(out, "good  ") || strings.Contains(out, "already") || !strings.Contains(out, "1 node succeeded") {
		t.Errorf("--on and --exclude:\n%s", out)
	}
	// The error names the node that was meant.
	call(verdict.ExitUsage, "deploy-ssh .#five --on goood 2>&1 | grep good && exit ${PIPESTATUS[0]}")
}
