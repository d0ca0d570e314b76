package verdict

import (
	"fmt"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestRollbackBesideAnotherProfile(t *testing.T) {
	type event func(*host.Host)
	ours := func(system string, purpose host.ChangePurpose, steps ...host.ChangeStep) event {
		return func(h *host.Host) {
			c := host.Change{Deploy: fmt.Sprint(len(h.Changes)), System: system, Purpose: purpose, Before: SystemSnapshot(*h)}
			for _, step := range steps {
				if step == host.ChangeActivates {
					h.Running = system
				} else {
					h.Profile = system
					h.Generation++
					h.Generations = append(h.Generations, host.Generation{Number: h.Generation, System: system, Time: time.Unix(3, 0)})
				}
				c.Step, c.Generation = step, h.Generation
				h.Changes = append(h.Changes, c)
			}
		}
	}
	const test, boot = host.ChangeActivates, host.ChangeSetsDefault
	deploy := func(system string) event { return ours(system, "", test, boot) }
	runs := func(system string) event { return func(h *host.Host) { h.Running = system } }
	comin, failed := runs("/comin"), ours("/a", "", test)
	back := Destination{"/comin", 0, InOtherProfile}
	for _, tt := range []struct {
		name   string
		events []event
		want   Destination // zero for a refusal that names the profile
	}{
		{"a failed deploy", []event{comin, failed}, back},
		{"two of them", []event{comin, failed, ours("/b", "", test)}, back},
		{"a good deploy", []event{comin, deploy("/a")}, back},
		{"two good deploys", []event{comin, deploy("/a"), deploy("/b")}, Destination{"/a", 2, RanBefore}},
		{"comin between two deploys", []event{deploy("/a"), comin, deploy("/b")}, back},
		{"a staged system", []event{comin, ours("/a", "", boot)}, Destination{"/comin", 0, KeepsRunning}},
		{"half a rollback", []event{comin, failed, ours("/comin", host.ForRollback, test)}, Destination{"/comin", 0, Finishes}},
		{"no deploy of ours", []event{comin}, Destination{}},
		{"comin after our deploy", []event{deploy("/a"), comin}, Destination{}},
		{"we deployed what comin ran", []event{comin, deploy("/comin")}, Destination{}},
		{"an automatic rollback", []event{comin, failed, comin}, Destination{}},
		{"a second rollback", []event{comin, failed, ours("/comin", host.ForRollback, test, boot)}, Destination{}},
		{"comin's testing branch", []event{runs("/tested")}, Destination{}},
		{"a failed deploy over that branch", []event{runs("/tested"), failed}, Destination{"/tested", 0, InOtherProfile}},
		{"a good deploy over that branch", []event{runs("/tested"), deploy("/a")}, Destination{"/tested", 0, InOtherProfile}},
		{"an automatic rollback to that branch", []event{runs("/tested"), failed, runs("/tested")}, Destination{}},
		{"our own test", []event{failed}, Destination{"/1", 1, RanBefore}},
		{"the profile is unused", []event{deploy("/a")}, Destination{"/1", 1, RanBefore}},
		{"comin has adopted our system", []event{deploy("/comin")}, Destination{"/1", 1, RanBefore}},
		{"nixos-rebuild test", []event{deploy("/a"), runs("/tested")}, Destination{"/a", 2, RanBefore}},
	} {
		h := host.Host{
			Generations:   []host.Generation{{Number: 1, System: "/1", Time: time.Unix(1, 0)}},
			OtherProfiles: []host.Generation{{System: "/comin", Label: "comin", Time: time.Unix(2, 0)}},
		}
		h.Running, h.Booted, h.Profile, h.Generation = "/1", "/1", "/1", 1
		for _, happen := range tt.events {
			happen(&h)
		}
		history := SystemHistory(h)
		if got := history.To(0); got != tt.want || (history.OtherProfile == "comin") != (tt.want == Destination{}) {
			t.Errorf("%s: got %+v and the profile %q, want %+v", tt.name, got, history.OtherProfile, tt.want)
		}
		if tt.want == back && h.Changes[len(h.Changes)-1].Before.Running == "/comin" {
			if to, obstacle := history.Undo(Reported{ID: h.Changes[len(h.Changes)-1].Deploy}); to.System != "/comin" || obstacle != 0 {
				t.Errorf("%s: undoing the run leads to %+v, with the obstacle %d", tt.name, to, obstacle)
			}
		}
	}
}
