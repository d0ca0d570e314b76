package fleet

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestStepsThatLockUsOutAreUndone(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	type change = func(*Fleet, *hosttest.Node)
	upToDate := func(_ *Fleet, m *hosttest.Node) {
		m.Running, m.SystemProfile, m.BootEntry, m.Valid[toplevel] = toplevel, toplevel, toplevel, true
	}
	for name, tt := range map[string]struct {
		before, after string
		change        change
		want          verdict.Verdict
		undone        string
		letsIn        bool
	}{
		"the login works":           {"dump!/", "config!/", nil, verdict.Switched, "", true},
		"only a check fails":        {"", "config!/ answers?", nil, verdict.AfterFailed, "", true},
		"only those on the host":    {"dump!/ drain!/>", "config!/ migrate! keys^/ notify!/>", nil, verdict.AfterFailed, "keys config", true},
		"a later step fails":        {"dump!/", "keys^/ answers?", nil, verdict.AfterFailed, "keys", true},
		"and rolls back":            {"dump!/", "keys^/ answers?<", nil, verdict.WentBack, "keys dump", true},
		"on an up-to-date host":     {"", "keys^/* enable!>", upToDate, verdict.AfterFailed, "keys", true},
		"a login settles a step":    {"", "migrate!/* keys^/*", upToDate, verdict.AfterFailed, "keys", true},
		"there also in before":      {"keys^/*", "", upToDate, verdict.AfterFailed, "keys", true},
		"after a reboot":            {"", "keys^/", func(f *Fleet, _ *hosttest.Node) { f.Deploy.Reboot = when("always") }, verdict.AfterFailed, "keys", true},
		"the culprit has no undo":   {"dump!/", "config!/ keys^", nil, verdict.NoLogin, "config", false},
		"the undo fails":            {"", "keys^/", func(_ *Fleet, m *hosttest.Node) { m.Checks["stuck"] = true }, verdict.NoLogin, "keys", false},
		"the connection ends too":   {"dump!/", "migrate!/ tunnel=/", nil, verdict.AfterFailed, "tunnel", true},
		"before the switch":         {"dump!/ tunnel=/", "", nil, verdict.BeforeFailed, "tunnel dump", true},
		"undone after the rollback": {"keys^/", "", nil, verdict.RolledBack, "keys", true},
		"which doesn't help":        {"dump!/ keys^", "", nil, verdict.NoLogin, "dump", false},
		"on purpose":                {"", "keys^/", func(f *Fleet, _ *hosttest.Node) { f.Deploy = noWayBack }, verdict.NoLogin, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("n")
				m.Checks = map[string]bool{"answers": false}
				r := s.runSteps(t.Context(), toplevel, "n", tt.before, tt.after, func(f *Fleet) {
					if f.Deploy = (nodemap.Deploy{}); tt.change != nil {
						tt.change(f, m)
					}
				}).results[0]
				var undone []string
				for call := range strings.SplitSeq(s.NotableCalls(), ", ") {
					if step, ok := strings.CutPrefix(call, "n undo "); ok {
						undone = append(undone, step)
					}
				}
				if r.Verdict != tt.want || strings.Join(undone, " ") != tt.undone || m.LetsIn() != tt.letsIn {
					t.Fatalf("got %s, undone: %q, logins work: %v\n%s", r.Verdict, undone, m.LetsIn(), r.Reason.Whole())
				}
				for _, note := range r.Notes.Whole() {
					if unfinished, _, _ := strings.Cut(note, ";"); strings.HasPrefix(note, "unfinished") && tt.letsIn && strings.Contains(unfinished, "tunnel") {
						t.Errorf("a step that was undone is called unfinished: %s", note)
					}
				}
				if strings.Contains(r.Next, "reboot it") && tt.undone != "" {
					t.Errorf("the advice is a reboot: %s", r.Next)
				}
				if r.Verdict == verdict.AfterFailed && undone != nil && !slices.Contains(strings.Fields(m.OpenStepNames()), undone[0]) {
					t.Errorf("the next deploy would not take the step again; unfinished: %q", m.OpenStepNames())
				}
			})
		})
	}
}

// slowConfirm is longer than a killed run takes.
const slowConfirm = 10 * time.Minute

func withSlowGuard(f *Fleet) { f.Deploy = nodemap.Deploy{Confirm: new(nodemap.Duration(slowConfirm))} }

// killAfter kills a deploy to a new node when its only step has acted. It returns after a pause, when the node lets us in again.
func (s *site) killAfter(ctx context.Context, toplevel, step string, pause time.Duration) *hosttest.Node {
	m, name := s.Add("n"), hosttest.ParseSteps(step)[0].Name
	m.Checks[name], m.Fault = false, &hosttest.Fault{Kind: hosttest.FaultKill, At: "do " + name, Late: true}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var killedAt time.Time
	s.Interrupt = func() {
		killedAt = time.Now()
		cancel()
	}
	s.runSteps(ctx, toplevel, "n", "", step, withSlowGuard)
	time.Sleep(time.Until(killedAt.Add(pause)))
	m.Update(func() { m.Gone, m.Killed, m.LockedOut = false, false, false }) // as over another address
	return m
}

// This host has no generation to return to, so a guard that only waits is left alone.
func TestForceUnlockSaysThatItHasStoppedAnUndo(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for pause, undoes := range map[time.Duration]bool{0: false, slowConfirm + 5*time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			s.killAfter(t.Context(), toplevel, "keys?^/", pause)
			r := s.runSteps(t.Context(), toplevel, "n", "", "", func(f *Fleet) { f.Rollback = &rollback.Request{TakeOver: true} }).results[0]
			if text := hosttest.TextOf(r); strings.Contains(text, "in the middle of its undo") != undoes || strings.Contains(s.CallsOf("n"), "stop-guard") != undoes {
				t.Errorf("after %v, got the calls %s\n%s", pause, s.CallsOf("n"), text)
			}
		})
	}
}

func TestTheNextDeployClearsTheGuardOfADeadOne(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for name, tt := range map[string]struct {
		// step is the one after which the first deployer is killed, and pause the time until the next one comes.
		step  string
		pause time.Duration
		// calls are those of the next deploy, up to its first step.
		calls  string
		undone bool
	}{
		"it settles one that waits":                {"migrate?!/", 0, "report-guard login settle-guard probe ask migrate", false},
		"one without evidence has ended by itself": {"migrate?!/", slowConfirm + time.Minute, "probe ask migrate", false},
		"it waits for one that acts":               {"keys?^/", slowConfirm + 5*time.Second, "probe ask keys", true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m, step := s.killAfter(t.Context(), toplevel, tt.step, tt.pause), hosttest.ParseSteps(tt.step)[0].Name
				r := s.runSteps(t.Context(), toplevel, "n", "", step+"?!/", withSlowGuard).results[0]
				if calls := s.CallsOf("n"); !r.Verdict.Good() || !strings.Contains(calls, tt.calls) {
					t.Errorf("got %s after the calls %s\n%s", r.Verdict, calls, r.Reason.Whole())
				}
				time.Sleep(2 * slowConfirm)
				m.Update(func() {
					if !m.Checks[step] {
						t.Error("the step was undone after a deploy had succeeded")
					}
				})
				if told := strings.Contains(hosttest.TextOf(r), "it undid the step"); told != tt.undone {
					t.Errorf("the result tells of an undo: %t", told)
				}
			})
		})
	}
}
