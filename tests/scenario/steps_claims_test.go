package scenario_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

// What a result says about a host is true also where its verdict usually means something else: each of these deploys
// fails on a host that runs the wanted system and has no failed unit.
func (w *stepsWorld) claims(t *testing.T) {
	w2, w3 := w.r.Host("w2"), w.r.Host("w3")
	oldEntry := []string{"not touched", "starts the previous system", "starts another system", "entry was not made", "entry is the old one"}

	t.Run("locked out after a reboot", func(t *testing.T) {
		w.sh(t, w3, "echo 'mv /root/.ssh /root/away' >/root/one; : >/root/two")
		defer w.sh(t, w3, "[ ! -e /root/away ] || mv /root/away /root/.ssh")
		got, by := w.apply(t, ".#locksOut --on w3 --reboot", verdict.ExitFailed)
		want(t, "results", got, "w3 no-login")
		w.bootsWanted(t, by["w3"])
		w.truthful(t, by["w3"], append(oldEntry, "reboot it")...)
	})
	t.Run("a step fails after a reboot", func(t *testing.T) {
		w.sh(t, w3, "echo false >/root/one; : >/root/two")
		got, by := w.apply(t, ".#scripted --on w3 --reboot", verdict.ExitDegraded)
		want(t, "results", got, "w3 degraded")
		w.bootsWanted(t, by["w3"])
		w.truthful(t, by["w3"], append(oldEntry, "these units", "units are down")...)
	})
	t.Run("halted with only steps due", func(t *testing.T) {
		const both = ".#scripted --on w2 --on w3 --strategy lockstep -p 2 --max-failures 0"
		w.sh(t, w2, ": >/root/one; : >/root/two")
		w.sh(t, w3, ": >/root/one; : >/root/two")
		w.apply(t, both, 0)
		w.sh(t, w2, "echo false >/root/one")
		w.sh(t, w3, "echo 'touch /root/taken' >/root/two")
		_, by := w.apply(t, both, verdict.ExitFailed)
		want(t, "the second step", w.sh(t, w3, "ls /root/taken 2>/dev/null || :"), "")
		if v := by["w3"].Verdict; v.Good() || v == verdict.Unfinalized {
			t.Errorf("w3 is %s; it has its boot entry, and lacks a step", v)
		}
		w.bootsWanted(t, by["w3"])
		w.truthful(t, by["w3"], "starts another system", "entry was not made", "was not completed", "these units")
	})
	t.Run("a secret's owner is missing", func(t *testing.T) {
		got, by := w.apply(t, ".#ownerless --on w2", verdict.ExitDegraded)
		want(t, "results", got, "w2 degraded")
		has(t, by["w2"].Reason, "owner")
		w.truthful(t, by["w2"], "these units", "units are down")
	})
}

// systems are what the host of a node runs, has in its profile and boots, read without the program.
func (w *stepsWorld) systems(t *testing.T, node string) string {
	t.Helper()
	return w.sh(t, w.r.Host(node), "echo $(readlink -f /run/current-system /nix/var/nix/profiles/system) $("+toplevels.BootLoader+")")
}

func (w *stepsWorld) bootsWanted(t *testing.T, r report.Result) {
	t.Helper()
	want(t, "running system, profile and boot entry", w.systems(t, r.Node), fmt.Sprintf("%[1]s %[1]s %[1]s", r.Toplevel))
}

// truthful checks that a result shows its host as it is, and has none of the words that would be false there.
func (w *stepsWorld) truthful(t *testing.T, r report.Result, untrue ...string) {
	t.Helper()
	want(t, "failed units", w.sh(t, w.r.Host(r.Node), "systemctl --failed --plain --no-legend"), "")
	to := "nothing"
	if r.To != nil {
		to = r.To.Running + " " + r.To.Profile + " " + r.To.BootEntry
	}
	want(t, "the result's to", to, w.systems(t, r.Node))
	text := strings.Join(append([]string{string(r.Verdict), r.Reason, r.Meaning, r.Next}, r.Notes...), "\n")
	for _, words := range untrue {
		if strings.Contains(text, words) {
			t.Errorf("%q is false in:\n%s", words, text)
		}
	}
}
