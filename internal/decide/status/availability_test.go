package status

import (
	"errors"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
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
		After: []nodemap.Step{
			{Name: "in maintenance", Check: check}, {Name: "enable", Check: check, Run: command}, {Name: "api", Check: check}, {Name: "once", Check: check, Watch: new(false)},
		},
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
	both := func(a, b change) change { return func(v *Vitals, h *host.Host) { a(v, h); b(v, h) } }
	// inactive is a wanted service as probe/stopped.sh describes it. By default, somebody has stopped it.
	inactive := func(unit, properties string) change {
		parsed, err := host.Parse([]byte("inactive " + unit + " LoadState=loaded FragmentPath=/etc/systemd/system/a ActiveState=inactive " +
			"WantedBy=multi-user.target Type=simple ExecMainStartTimestampMonotonic=1 ActiveExitTimestampMonotonic=5 " +
			"ExecMainExitTimestampMonotonic=6 " + properties + "\nobserved yes\n"))
		if err != nil {
			t.Fatal(err)
		}
		return func(_ *Vitals, h *host.Host) { h.Units = parsed.Units }
	}
	profile := func(p host.Profile) change { return func(_ *Vitals, h *host.Host) { h.Profiles = []host.Profile{p} } }
	noSystem := func(_ *Vitals, h *host.Host) { h.NoSystem = true }
	no, silence := &steps.Answer{}, &steps.Answer{Err: errors.New("timed out"), Ran: true}
	unbegun, noProgram := steps.Seen{Check: &steps.Answer{Err: errors.New("it didn't begin")}}, steps.Seen{Check: &steps.Answer{Err: errors.New("not found"), LacksProgram: true}}
	apiFails, withAPI := answer("api", steps.Seen{Check: no}), &host.Stamp{Checks: colleagues.CheckDigests(node.After[2])}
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
		{"no list of units", func(_ *Vitals, h *host.Host) { h.UnitsUnread = "timed out" }, rollout.Unread},
		{"a stopped service", inactive("db.service", ""), rollout.Down},
		{"an ignored one is stopped", inactive("flaky.service", ""), rollout.Available},
		{"a finished job", inactive("init.service", "Type=oneshot RemainAfterExit=no"), rollout.Available},
		{"a script that has ended", inactive("init.service", "ExecMainExitTimestampMonotonic=5"), rollout.Available},
		{"a service that waits for its socket", inactive("db.service", "TriggeredBy=db.socket"), rollout.Available},
		{"a profile is being activated", profile(host.Profile{Run: &host.ProfileRun{State: "running"}}), rollout.Busy},
		{"its deploy has failed", profile(host.Profile{Run: &host.ProfileRun{State: "ended", Status: "0", Open: true}}), rollout.Down},
		{"its deploy has succeeded", profile(host.Profile{Run: &host.ProfileRun{State: "ended", Status: "0"}}), rollout.Available},
		{"its user doesn't exist yet", profile(host.Profile{Unread: "no such user"}), rollout.Available},
		{"a check that came with a profile", both(recorded(1), profile(host.Profile{Deployed: withAPI})), rollout.Down},
		{"a new check without a system", both(both(noSystem, apiFails), profile(host.Profile{Deployed: &host.Stamp{Checks: []uint32{}}})), rollout.Doubtful},
		{"a check that a later step undoes", answer("in maintenance", steps.Seen{Check: no}), rollout.Available},
		{"a check that can't begin", answer("api", unbegun), rollout.Unread},
		{"and a failed service", both(answer("api", unbegun), failed("db.service")), rollout.Down},
		{"a check whose program may come with the deploy", answer("api", noProgram), rollout.Doubtful},
		{"a deployed check has lost its program", both(recorded(withAPI.Checks...), answer("api", noProgram)), rollout.Unread},
		{"left drained", open("drain"), rollout.Down},
		{"an unfinished step that took nothing away", open("dump"), rollout.Available},
		{"a failing check", answer("api", steps.Seen{Check: no}), rollout.Down},
		{"a check that times out", answer("api", steps.Seen{Check: silence}), rollout.Down},
		{"its condition has none", answer("api", steps.Seen{Guard: silence}), rollout.Unread},
		{"its condition isn't met", answer("api", steps.Seen{Guard: no}), rollout.Available},
		{"the check of an action", answer("enable", steps.Seen{Check: no}), rollout.Available},
		{"a check that passes only once", answer("once", steps.Seen{Check: no}), rollout.Available},
		{"a check that was deployed", recorded(colleagues.CheckDigests(node.After[2])...), rollout.Down},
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

func TestWhichChecksAreUnasked(t *testing.T) {
	onHost := &nodemap.Check{Run: nodemap.Command{Script: "$DEPLOY_SYSTEM/sw/bin/ping"}}
	onDeployer := new(*onHost)
	onDeployer.On = "deployer"
	noProgram := &steps.Answer{Err: errors.New("not found"), LacksProgram: true}
	for name, tt := range map[string]struct {
		check *nodemap.Check
		seen  steps.Seen
		want  bool
	}{
		"its store path is missing":            {onHost, steps.Seen{}, true},
		"it passes":                            {onHost, steps.Seen{Check: &steps.Answer{Holds: true}}, false},
		"its condition isn't met":              {onHost, steps.Seen{Guard: &steps.Answer{}}, false},
		"the host's system lacks the program":  {onHost, steps.Seen{Check: noProgram}, false},
		"the deployer lacks the host's system": {onDeployer, steps.Seen{Check: noProgram}, true},
	} {
		node := nodemap.Node{After: []nodemap.Step{{Name: "api", Check: tt.check}}}
		v := Vitals{Answers: map[string]steps.Seen{"api": tt.seen}}
		v.Plan = job.Decide(job.New(job.Options{Goal: job.GoalVisit}, node, false), job.Known{Host: host.New()})
		if got := v.Availability(); (len(got.Unasked) > 0) != tt.want || (tt.want && got.State != rollout.Available) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
