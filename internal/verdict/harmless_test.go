package verdict

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// What the switch has seen fail is harmless only if the host says why.
func TestHarmlessFailuresOfASwitch(t *testing.T) {
	named, refused := Messages{FailedUnits: []string{"a.service"}}, Messages{RefusedJobs: []string{"Failed to start a.service"}}
	a := []string{"a.service"}
	failed := host.State{FailedUnits: a}
	job := func(sameIn string) host.Host {
		return host.Host{State: host.State{FailedUnits: []string{"a.service"}}, Units: host.Units{{Name: "a.service", SameJobIn: []string{sameIn}}}}
	}
	for _, tt := range []struct {
		name  string
		said  Messages
		after host.Host
		want  Verdict
	}{
		{"recovered", named, host.Host{Units: host.Units{{Name: "a.service", Recovered: true}}}, Switched},
		{"recovered from a failed start", refused, host.Host{Units: host.Units{{Name: "a.service", Recovered: true}}}, Switched},
		{"another one has recovered", named, host.Host{Units: host.Units{{Name: "b.service", Recovered: true}}}, Degraded},
		{"or has after a failed start", refused, host.Host{Units: host.Units{{Name: "b.service", Recovered: true}}}, Degraded},
		{"nothing explains the exit code", Messages{}, host.Host{Units: host.Units{{Name: "a.service", Recovered: true}}}, Degraded},
		{"an unchanged job", named, job("/old"), Switched},
		{"a transient unit", named, host.Host{State: failed, Units: host.Units{{Name: "a.service", Transient: true}}}, Switched},
		{"one that is gone by now", named, host.Host{Units: host.Units{{Name: "a.service", Transient: true}}}, Switched},
		{"another unit is transient", named, host.Host{State: failed, Units: host.Units{{Name: "b.service", Transient: true}}}, Degraded},
		{"a job that began earlier", named, host.Host{State: failed, Units: host.Units{{Name: "a.service", EarlierJob: true}}}, Switched},
		{"a worker with a good status other than 0", named, host.Host{Units: host.Units{{Name: "a.service", Worker: true}}}, Switched},
		{"a worker that has failed since", named, host.Host{State: failed, Units: host.Units{{Name: "a.service", Worker: true}}}, Degraded},
		{"a changed job", named, job("/new"), Degraded},
	} {
		tt.after.Running = "/new"
		got := Activation(Activated{
			Wanted: "/new", After: tt.after, Seen: true, Blame: Blame{LastGood: "/old"},
			Switch: Switch{Ended: true, ExitCode: "exited", ExitStatus: "4", Messages: tt.said},
		})
		if got.Verdict != tt.want {
			t.Errorf("%s: %s (%s), want %s", tt.name, got.Verdict, got.Reason.Whole(), tt.want)
		}
	}
}

func TestHarmlessNotes(t *testing.T) {
	type deploy struct {
		first, second     host.Host
		jobs, old, blamed []string
	}
	notes := func(d deploy) string {
		h := Harmless{Touched: []string{"touched"}}
		for _, unit := range d.jobs {
			d.first.Units = append(d.first.Units, host.Unit{Name: unit, SameJobIn: []string{"/old"}})
		}
		h.Add(d.first, Blame{LastGood: "/old"})
		h.Add(d.second, Blame{})
		return strings.Join(append(h.Notes(d.old, d.blamed), ""), "\n")
	}
	recovered := host.Units{{Name: "app.service", Recovered: true}}
	check(t, func() deploy { return deploy{} }, notes, []situation[deploy]{
		{"no trouble", nil, ""},
		{"a service recovers", func(d *deploy) { d.first.Units = recovered }, "stable since then: app.service\n"},
		{"two readings show that", func(d *deploy) { d.first.Units, d.second.Units = recovered, recovered }, "stable since then: app.service\n"},
		{"it fails again", func(d *deploy) { d.first.Units, d.second.FailedUnits = recovered, app }, ""},
		{"the verdict names it", func(d *deploy) { d.first.Units, d.blamed = recovered, app }, ""},
		{"a timer's job fails", func(d *deploy) { d.jobs = app }, "has not changed it: app.service"},
		{"as it did before", func(d *deploy) { d.jobs, d.old = app, app }, ""},
		{"a port scan", func(d *deploy) {
			d.first.FailedUnits = []string{"echo@1-a.service", "echo@2-b.service"}
			d.first.Units = host.Units{{Name: "echo@1-a.service", Transient: true}, {Name: "echo@2-b.service", Transient: true}}
		}, "single connection: echo@*.service\n"},
		{"an earlier job", func(d *deploy) {
			d.first.FailedUnits, d.first.Units = app, host.Units{{Name: "app.service", EarlierJob: true}}
		}, "before this deploy: app.service"},
		{"a worker that the deploy has restarted", func(d *deploy) { d.first.Units = host.Units{{Name: "touched", Worker: true}} }, "starts it again: touched"},
		{"one that it has left alone", func(d *deploy) { d.first.Units = host.Units{{Name: "other", Worker: true, Recovered: true}} }, ""},
		{"a wait for the network", func(d *deploy) {
			d.first.FailedUnits, d.first.Units = app, host.Units{{Name: "app.service", SameNetworkIn: []string{"/old"}}}
		}, "addresses and routes: app.service"},
		{"a user's service fails", func(d *deploy) { d.first.FailedOfUsers = app }, "belong to users: app.service"},
	})
}
