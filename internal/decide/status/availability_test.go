package status

import (
	"errors"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

func TestAvailability(t *testing.T) {
	command := nodemap.Command{Words: []string{"true"}}
	check := &nodemap.Check{Run: command}
	node := nodemap.Node{
		IgnoreUnits: []string{"flaky*"},
		Before:      []nodemap.Step{{Name: "drain", Run: command, Undo: command}, {Name: "dump", Run: command}},
		After:       []nodemap.Step{{Name: "api", Check: check}, {Name: "enable", Check: check, Run: command}, {Name: "once", Check: check, Watch: new(false)}},
	}
	type change = func(*Vitals, *host.Host)
	failed := func(unit string) change { return func(_ *Vitals, h *host.Host) { h.FailedUnits = []string{unit} } }
	open := func(step string) change {
		return func(_ *Vitals, h *host.Host) { h.OpenSteps = []host.OpenStep{{Name: step}} }
	}
	answer := func(step string, seen steps.Seen) change {
		return func(v *Vitals, _ *host.Host) { v.Answers[step] = seen }
	}
	lockedBy := func(run string) change { return func(_ *Vitals, h *host.Host) { h.Hold = &host.Hold{Run: run} } }
	recorded := func(checks ...uint32) change {
		return func(v *Vitals, h *host.Host) {
			h.Origins = []host.Origin{{System: h.Running, Deployed: &host.Stamp{Checks: checks}}}
			v.Answers["api"] = steps.Seen{Check: &steps.Answer{}}
		}
	}
	no, silence := &steps.Answer{}, &steps.Answer{Err: errors.New("timed out")}
	for _, tt := range []struct {
		name   string
		change change
		want   rollout.State
	}{
		{"a passing check", answer("api", steps.Seen{Check: &steps.Answer{Holds: true}}), rollout.Available},
		{"a failed service", failed("db.service"), rollout.Down},
		{"one in a container", failed("shop/db.service"), rollout.Down},
		{"an ignored one", failed("flaky.service"), rollout.Available},
		{"a user's session", failed("session-4.scope"), rollout.Available},
		{"a timer's job", failed("dump.service"), rollout.Available},
		{"one crash", func(_ *Vitals, h *host.Host) { h.Restarting = []string{"db.service"} }, rollout.Available},
		{"a crash loop", func(v *Vitals, h *host.Host) {
			h.Restarting, v.Again.FailedUnits = []string{"db.service"}, []string{"db.service"}
		}, rollout.Down},
		{"no list of units", func(_ *Vitals, h *host.Host) { h.UnitsUnread = "timed out" }, rollout.Down},
		{"left drained", open("drain"), rollout.Down},
		{"an unfinished step that took nothing away", open("dump"), rollout.Available},
		{"a failing check", answer("api", steps.Seen{Check: no}), rollout.Down},
		{"a check without an answer", answer("api", steps.Seen{Check: silence}), rollout.Down},
		{"its condition has none", answer("api", steps.Seen{Guard: silence}), rollout.Down},
		{"its condition isn't met", answer("api", steps.Seen{Guard: no}), rollout.Available},
		{"the check of an action", answer("enable", steps.Seen{Check: no}), rollout.Available},
		{"a check that passes only once", answer("once", steps.Seen{Check: no}), rollout.Available},
		{"a check that was deployed", recorded(job.CheckDigests(node.After[0])...), rollout.Down},
		{"a new check", recorded(1), rollout.Doubtful},
		{"another deploy", lockedBy("theirs"), rollout.Busy},
		{"our own lock", lockedBy("ours"), rollout.Available},
		{"nixos-rebuild", func(_ *Vitals, h *host.Host) { h.LockHolder = "process 7" }, rollout.Busy},
	} {
		v := Vitals{OwnDeploy: "ours", Answers: map[string]steps.Seen{}}
		h := host.New()
		h.Running, h.Units = "/system", host.Units{{Name: "dump.service", TimerJob: true}}
		tt.change(&v, &h)
		v.Plan = job.Decide(job.New(job.Options{Goal: job.GoalVisit}, node, false), job.Known{Host: h})
		if got := v.Availability(); got.State != tt.want || (got.Cause == "") != (tt.want == rollout.Available) {
			t.Errorf("%s: got %+v, want the state %d", tt.name, got, tt.want)
		}
	}
}
