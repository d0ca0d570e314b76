package fleet

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestDeployment(t *testing.T) {
	wanted := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name    string
		machine func(*hosttest.Node)
		change  func(*Fleet)
		want    verdict.Verdict
		calls   string
		next    string
	}{
		{"switch", nil, nil, verdict.Switched, "probe copy test login accept finalize", ""},
		{"already there", func(m *hosttest.Node) {
			m.Running, m.SystemProfile, m.BootEntry, m.Valid[wanted] = wanted, wanted, wanted, true
		}, nil, verdict.Unchanged, "probe", ""},
		{"runs new, boots old", func(m *hosttest.Node) { m.Running, m.Valid[wanted] = wanted, true }, nil, verdict.Switched, "probe finalize", ""},
		{"push", nil, func(f *Fleet) { f.Goal = job.GoalPush }, verdict.Staged, "probe copy", ""},
		{"boot", nil, func(f *Fleet) { f.Goal = job.GoalBoot }, verdict.Staged, "probe copy finalize", ""},
		{"test", nil, func(f *Fleet) { f.Goal = job.GoalTest }, verdict.Staged, "probe copy test login accept", ""},
		{"build", nil, func(f *Fleet) { f.Goal = job.GoalBuild }, verdict.Staged, "", ""},
		{"loader fails", func(m *hosttest.Node) { m.LoaderFails, m.Container = true, "incus" }, nil, verdict.Unfinalized, "probe copy test login accept finalize probe",
			"This host is a container (incus), so its manager decides what it boots. Deploy an Incus container with tf-incus; for any other, fix the error, then run again."},
		{"nobody can log in", func(m *hosttest.Node) { m.LoginFails = true }, nil, verdict.NoLogin, "probe copy test login login probe", ""},
		{"collects garbage", func(m *hosttest.Node) { m.Valid[wanted], m.Collects = true, 1 }, nil, verdict.Switched, "probe test copy test login accept finalize", ""},
		{"collects garbage again and again", func(m *hosttest.Node) { m.Valid[wanted], m.Collects = true, 9 }, nil, verdict.Unscheduled, "probe test copy test", ""},
		{"reboots during the switch", func(m *hosttest.Node) { m.Crashes = true }, nil, verdict.Unknown, "probe copy test", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got report.Result
			var calls string
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				if m := s.Add("m"); tt.machine != nil {
					tt.machine(m)
				}
				got = s.run(t, t.Context(), wanted, "m", tt.change).results[0]
				calls = s.CallsOf("m")
			})
			if got.Verdict != tt.want {
				t.Errorf("%s (%s), want %s", got.Verdict, got.Reason.Whole(), tt.want)
			}
			if diff := cmp.Diff(tt.calls, calls); diff != "" {
				t.Errorf("calls (-want +got):\n%s", diff)
			}
			if tt.next != "" && got.Next != tt.next {
				t.Errorf("next is %q, want %q", got.Next, tt.next)
			}
		})
	}
}

// Nodes that can't be deployed don't keep the others from it, and an interrupt does.
func TestFleetOrder(t *testing.T) {
	wanted := hosttest.WriteSystem(t, "new")
	var order []string
	s := newSite(t)
	s.Add("good")
	s.Add("late").ConnectTime = time.Hour
	s.Add("down").Refuses = func() error { return hosttest.ErrRefused }
	ctx, cancel := context.WithCancel(t.Context())
	f := s.fleet(func(r report.Record) {
		if r.Announce != nil {
			order = append(order, fmt.Sprintf("%d/%d %s", r.Announce.Index, r.Announce.Total, r.Announce.Node))
		}
		if r.Result != nil && r.Result.Node == "good" {
			cancel()
		}
	})
	results := s.apply(ctx, f, []nodemap.Node{
		{Name: "broken", EvalError: "error: no"}, {Name: "unbuilt", Toplevel: storepath.MustParse(wanted)}, {Name: "down", Toplevel: storepath.MustParse(wanted)},
		{Name: "good", Toplevel: storepath.MustParse(wanted)}, {Name: "late", Toplevel: storepath.MustParse(wanted)},
	}, map[string]error{"unbuilt": errors.New("builder failed")})
	var verdicts []verdict.Verdict
	for _, r := range results {
		verdicts = append(verdicts, r.Verdict)
	}
	if diff := cmp.Diff([]verdict.Verdict{verdict.EvalFailed, verdict.BuildFailed, verdict.Unreachable, verdict.Switched, verdict.NotStarted}, verdicts); diff != "" {
		t.Errorf("verdicts (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"1/5 broken", "2/5 unbuilt", "3/5 down", "4/5 good"}, order); diff != "" {
		t.Errorf("announcements (-want +got):\n%s", diff)
	}
}
