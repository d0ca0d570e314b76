package guard

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/switchtest"
)

// stops is the step of a module, whose program answers abandon_copy with this status.
func stops(module, status string) guardedStep {
	state := "/run/deploy-ssh-modules/" + module
	return runs(module+": copy", "", "mkdir -p "+state+`; echo '[ "$1" = abandon_copy ] && exit `+status+"' >"+state+"/program")
}

func TestSilenceStartsStoppedServicesAgain(t *testing.T) {
	notBegun := runs("migrate", "", "")
	notBegun.Noted = "d1 before migrate"
	for name, c := range map[string]struct {
		steps   []guardedStep
		at      map[int]string
		actions lines
	}{
		"after a move":                {steps: []guardedStep{runs("dump", "", ""), stops("a", "0")}, actions: lines{"undo a: copy"}},
		"after two, in reverse":       {steps: []guardedStep{stops("a", "0"), stops("b", "0")}, actions: lines{"undo b: copy", "undo a: copy"}},
		"a later step has not begun":  {steps: []guardedStep{stops("a", "0"), notBegun}, actions: lines{"undo a: copy"}},
		"a later step has acted":      {steps: []guardedStep{stops("a", "0"), runs("migrate", "", "")}},
		"the switch has claimed it":   {steps: []guardedStep{stops("a", "1")}},
		"a run has settled the guard": {steps: []guardedStep{stops("a", "0")}, at: map[int]string{12: "ln -s confirmed " + ourDir + "decided"}},
		"another deploy has the lock": {steps: []guardedStep{stops("a", "0")}, at: map[int]string{6: "echo d2 boot 1057 0 who >" + holdFile}},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			switchtest.Setup{Systemctl: servicesOfActions, At: c.at}.Install(h)
			reachableHost(h)
			h.StandIn("systemd-run", "ln -s x "+guardLink)
			result := switchtest.Run(h, logsIn+guardedDeploy(OfActions{Guard: Guard{Old: oldSystem}}, c.steps))
			if diff := cmp.Diff(c.actions, switchtest.Actions(h)); diff != "" || result.Status != 0 || switchtest.HasShellError(result.Stderr) {
				t.Errorf("actions (-want +got):\n%s\n%+v", diff, result)
			}
			if record := h.Read(rescueNote); strings.Count(record, "undid step") != len(c.actions) {
				t.Errorf("the record has %q", record)
			}
		})
	}
}
