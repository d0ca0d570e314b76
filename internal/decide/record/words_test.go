package record

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func failing(units ...string) host.Host {
	h := on(wanted, "/old")
	h.FailedUnits = units
	return h
}

func TestAcceptedFailureIsNamedOnce(t *testing.T) {
	old := on("/old", "/old")
	r := after(nodemap.Node{}, probed(old))
	r.job.AcceptDegraded = true
	for _, e := range []Event{
		activation(old, failing("a.service")),
		Restarted{Renewed: verdict.Renewed{After: failing("a.service", "b.service"), Restarted: []verdict.Restarted{{Name: "a.service", After: "failed"}, {Name: "b.service", After: "failed"}}}},
		Booted{Baseline: verdict.Since(failing("a.service")), Host: failing("a.service", "b.service")}, Rebooted{},
	} {
		r.Add(e)
	}
	want := []string{"accepted: failed units: a.service", "accepted: does not run with its new secrets: b.service (failed)"}
	if got := r.Notes(); !slices.Equal(got.Whole(), want) {
		t.Errorf("%q, want %q", got.Whole(), want)
	}
}

// Where a verdict has several causes, the result names the one that happened.
func TestMeaningNamesTheCause(t *testing.T) {
	old := on("/old", "/old")
	ended := func(code string, to host.Host) Activated {
		e := activation(old, to)
		e.Run.Switch.ExitStatus = code
		return e
	}
	locked := ended("11", old)
	locked.Run.Switch.LockHeld = true
	back := WentBack{Run: activation(old, old).Run}
	for want, events := range map[string][]Event{
		"Another switch held the host's lock until the last try;": {locked},
		"Another deploy is in progress":                           {Waited{InVain: true}},
		"Units failed":                                            {ended("4", failing("a.service")), back},
		"The activation failed, so":                               {ended("2", failing()), back},
		"A step after the activation failed, so":                  {ended("0", failing()), Stepped{Taken: steps.Taken{Part: steps.After}, Failure: &cause.Failure{}}, back},
	} {
		if got := Judge(after(nodemap.Node{}, append([]Event{probed(old)}, events...)...), advice.Call{}); !strings.HasPrefix(got.Meaning, want) {
			t.Errorf("%s: %s, want %s", got.Verdict, got.Meaning, want)
		}
	}
}

func TestInterruptedSwitchHasAShortReason(t *testing.T) {
	old := on("/old", "/old")
	e := Activated{From: old, Run: Run{Switch: verdict.Switch{Unit: "x.service"}, Failure: &cause.Failure{Interrupted: true}}}
	if got := after(nodemap.Node{}, probed(old), e).End().Reason; got.Whole() != "interrupted; deploy-ssh left the switch running in x.service" {
		t.Error(got)
	}
}

func TestTakeoverOfAnEndedDeployIsNoted(t *testing.T) {
	h := on("/old", "/old")
	h.Hold = &host.Hold{Run: "r1"}
	probe := probed(h)
	probe.Orphaned = true
	notes := after(nodemap.Node{}, probe, Began{Phase: job.Switch}, Held{}).Notes()
	if want := "took over the lock from the deploy r1, whose process has exited"; !slices.Contains(notes.Whole(), want) {
		t.Errorf("%q, want %q", notes.Whole(), want)
	}
}
