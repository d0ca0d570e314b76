package verdict

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestAssessment(t *testing.T) {
	deployed := func(changes ...func(*host.Host)) Assessment {
		h := systems("new", "new", "grub", "new")
		h.Generation, h.Generations = 2, []host.Generation{{Number: 1, System: "old"}, {Number: 2, System: "new"}}
		h.Changes = []host.Change{
			{Step: host.ChangeActivates, Deploy: "d", System: "new", Before: host.Snapshot{Running: "old", Profile: "old", Generation: 1}},
			{Step: host.ChangeSetsDefault, Deploy: "d", System: "new", Generation: 2},
		}
		for _, change := range changes {
			change(&h)
		}
		return Assess(h, func(string) bool { return false })
	}
	fails := func(u host.Unit) func(*host.Host) {
		return func(h *host.Host) { h.FailedUnits, h.Units = []string{u.Name}, host.Units{u} }
	}
	job, wait := fails(host.Unit{Name: "job", SameJobIn: []string{"new"}}), fails(host.Unit{Name: "wait", SameNetworkIn: []string{"new"}})
	failedLate := func(h *host.Host) {
		watch := &host.WatchRecord{State: host.WatchFailed, NewSystem: true}
		h.Changes = append(h.Changes, host.Change{Step: host.ChangeKeeps, Purpose: host.ForWatch, Deploy: "d", System: "new", Watch: watch})
	}
	failedFix := func(h *host.Host) {
		h.Running, h.Unproven = "fix", &host.Activation{Before: "new", Systems: []string{"fix"}}
	}
	for name, c := range map[string]struct {
		got  Assessment
		want string
	}{
		"a healthy host":                    {deployed(), "good new, back to 0, failed [], reboot true"},
		"a failed backup needs no rollback": {deployed(job), "good new, back to 0, failed [job], reboot true"},
		"a wait for a working network":      {deployed(wait), "good new, back to 0, failed [], reboot true"},
		"the same with other settings":      {deployed(wait, failedLate), "good old, back to 1, failed [wait], reboot true"},
		"a late failure":                    {deployed(job, failedLate), "good old, back to 1, failed [job], reboot true"},
		"and a failed fix of it":            {deployed(failedLate, failedFix), "good old, back to 1, failed [], reboot false"},
		"a failed activation":               {deployed(failedFix), "good new, back to 2, failed [], reboot false"},
		"generations that were not read":    {deployed(failedFix, func(h *host.Host) { h.Generations = nil }), "good new, back to 0, failed [], reboot false"},
	} {
		a := c.got
		if got := fmt.Sprintf("good %s, back to %d, failed %v, reboot %t", a.LastGood, a.Rollback.Generation, a.Failed, a.RebootHelps); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
