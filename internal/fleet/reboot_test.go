package fleet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// rebootWith is what --goal GOAL --reboot sets; without reboot, what the goal alone does.
func (f *Fleet) rebootWith(goal job.Goal, reboot bool) {
	f.Goal, f.ActivateFirst = goal, true
	if reboot {
		f.Deploy.Reboot = when("always")
	}
}

func when(mode nodemap.Reboot) *nodemap.Reboot {
	if mode == "" {
		return nil
	}
	return &mode
}

// What a host says that differs from a [bootable] system.
const (
	oldKernel = "booted-kernel /old-kernel"
	inhibited = `inhibitors {"dbus":"old"}`
)

// bootable is a node whose system has a kernel and an inhibitor.
func bootable(t *testing.T) nodemap.Node {
	t.Helper()
	toplevel := hosttest.WriteSystem(t, "new")
	for file, text := range map[string]string{"kernel": "", "switch-inhibitors": `{"dbus":"new"}`} {
		if err := os.WriteFile(filepath.Join(toplevel, file), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return nodemap.Node{Name: "n", Toplevel: storepath.MustParse(toplevel), Before: hosttest.ParseSteps("drain!/"), After: hosttest.ParseSteps("enable!")}
}

func TestWhenAHostReboots(t *testing.T) {
	node := bootable(t)
	toplevel := node.Toplevel.String()
	const (
		switches = "n do drain, n test, n do enable, n finalize, n close"
		boots    = "n do drain, n finalize, n reboot, n identify, n booted, n do enable, n close"
		both     = "n do drain, n test, n finalize, n reboot, n identify, n booted, n do enable, n close"
	)
	runs := func(_ *Fleet, m *hosttest.Node) {
		m.Running, m.SystemProfile, m.BootEntry = toplevel, toplevel, toplevel
	}
	booted := func(f *Fleet, m *hosttest.Node) { runs(f, m); m.Booted = toplevel }
	forced := func(f *Fleet, m *hosttest.Node) { booted(f, m); f.Force = true }
	for _, tt := range []struct {
		name        string
		flag, inMap nodemap.Reboot
		says        string
		change      func(*Fleet, *hosttest.Node)
		want, did   string
	}{
		{"nobody asks", "", "", oldKernel, nil, "switched", switches},
		{"always", "always", "", "", nil, "switched", boots},
		{"always, by the map", "", "always", inhibited, nil, "switched", boots},
		{"the flag wins", "never", "always", oldKernel, nil, "switched", switches},
		{"the goal switch is named", "always", "", "", func(f *Fleet, _ *hosttest.Node) { f.ActivateFirst = true }, "switched", both},
		{"only a boot entry", "", "always", "", func(f *Fleet, _ *hosttest.Node) { f.Goal = job.GoalBoot }, "staged", "n finalize"},
		{"runs it, and has not booted it", "always", "", "", runs, "switched", boots},
		{"has booted it, and runs another", "always", "", "", func(_ *Fleet, m *hosttest.Node) { m.Booted = toplevel }, "switched", boots},
		{"has booted it", "always", "", "", booted, "unchanged", ""},
		{"has booted it, and steps are left", "always", "", "", func(f *Fleet, m *hosttest.Node) { booted(f, m); m.OpenSteps = []string{"drain"} },
			"switched", "n do enable, n finalize, n close"},
		{"forced", "always", "", "", forced, "switched", boots},
		{"forced without the flag", "", "always", "", forced, "switched", "n test, n do enable, n finalize, n close"},
		{"not needed", "needed", "", "", nil, "switched", switches},
		{"not needed any more", "needed", "", "", runs, "unchanged", ""},
		{"a kernel", "needed", "", oldKernel, nil, "switched", both},
		{"a kernel that waits", "needed", "", oldKernel, runs, "switched", boots},
		{"a kernel in a container", "needed", "", oldKernel + "\ncontainer lxc", nil, "switched", switches},
		{"a kernel, and we are locked out", "needed", "", oldKernel, func(_ *Fleet, m *hosttest.Node) { m.LoginFails = true }, "no-login", "n do drain, n test"},
		{"an inhibitor", "needed", "", inhibited, nil, "switched", boots},
		{"an inhibitor that doesn't count", "needed", "", inhibited, func(f *Fleet, _ *hosttest.Node) { f.NoCheck = true }, "switched", switches},
		{"back to another init", "needed", "", "interface 2\nchosen-interface 1", func(f *Fleet, _ *hosttest.Node) { f.Rollback = &rollback.Request{} }, "switched", boots},
		{"back to another kernel", "needed", "", "needs-reboot kernel", func(f *Fleet, _ *hosttest.Node) { f.Rollback = &rollback.Request{} }, "switched",
			strings.Replace(both, "n test", "n survey, n test", 1)}, // only the host has the files of that system
		{"the build on the host shows it", "needed", "", inhibited, func(f *Fleet, m *hosttest.Node) {
			f.BuildThere, f.Deploy, m.BuiltFacts = &closure.Build{}, f.Deploy.Over(onTarget()), `switch-inhibitors {"dbus":"new"}`
		}, "switched", "n inspect, " + boots},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, node := newSite(t), node
				m := s.Add("n")
				m.Checks, m.ExtraFacts, m.Valid[toplevel] = map[string]bool{}, tt.says, true
				node.Deploy.Reboot, node.DrvPath = when(tt.inMap), storepath.MustParse(hosttest.NewSystem+".drv")
				got := s.runNodes(t.Context(), []nodemap.Node{node}, func(f *Fleet) {
					if f.Deploy.Reboot = when(tt.flag); tt.change != nil {
						tt.change(f, m)
					}
				})
				s.ended(t, got.results[0], tt.want, tt.did)
			})
		})
	}
}

// Each node takes its steps once, on its own side of the reboot.
func TestLockstepRebootsSome(t *testing.T) {
	node := bootable(t)
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		var nodes []nodemap.Node
		for i, says := range []string{inhibited, "", oldKernel} {
			node.Name, node.Before = string(rune('a'+i)), nil
			m := s.Add(node.Name)
			m.Checks, m.ExtraFacts, m.Valid[node.Toplevel.String()] = map[string]bool{}, says, true
			nodes = append(nodes, node)
		}
		got := s.runNodes(t.Context(), nodes, func(f *Fleet) {
			f.Deploy.Reboot, f.Rollout = when("needed"), rollout.Policy{Strategy: rollout.Lockstep, Parallel: 1}
		})
		const want = "b test, c test, b do enable, a finalize, b finalize, c finalize, a reboot, a identify, a booted, c reboot, c identify, c booted, a do enable, c do enable, "
		if got.verdicts() != "a switched, b switched, c switched" || !strings.HasPrefix(s.NotableCalls(), want) {
			t.Errorf("%s after %s", got.verdicts(), s.NotableCalls())
		}
	})
}

func TestStepsDuringAReboot(t *testing.T) {
	node := bootable(t)
	node.Before, node.After, node.Deploy.Reboot = nil, nil, when("always")
	const late = "unknown: rebooting the host: not back within 10m0s; an sshd with another host key answered, as in an initrd"
	for _, tt := range []struct {
		name, steps       string
		change            func(*Fleet, *hosttest.Node)
		want, did, states string
	}{
		{"in their order", "knock~ unlock!", nil, "switched", ", n too early, n try knock, n try unlock, n identify, n booted", "done done"},
		{"one hangs after its work", "unlock# more!", nil, "switched", ", n too early, n try unlock, n identify, n booted", "skipped skipped"},
		{"one never succeeds", "unlock- more!", nil, late + "\nthe step \"unlock\": wrong passphrase", ", n too early", "failed skipped"},
		{"the host needs no help", "unlock!", func(_ *Fleet, m *hosttest.Node) { m.DiskLocked.Store(false) }, "switched", ", n identify, n booted", "skipped"},
		{"--no-steps", "unlock!", func(f *Fleet, _ *hosttest.Node) { f.NoSteps = true }, late, "", ""},
		{"the initrd lets us in", "unlock!", func(_ *Fleet, m *hosttest.Node) { m.SharesKey = true }, "switched", ", n too early, n try unlock, n identify, n booted", "done"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("n")
				m.DiskLocked.Store(true)
				node.DuringReboot = hosttest.ParseSteps(tt.steps)
				r := s.runNodes(t.Context(), []nodemap.Node{node}, func(f *Fleet) {
					if tt.change != nil {
						tt.change(f, m)
					}
				}).results[0]
				s.ended(t, r, tt.want, "n copy, n finalize, n reboot"+tt.did)
				var states []string
				for _, step := range r.Steps {
					states = append(states, string(step.State))
				}
				if got := strings.Join(states, " "); got != tt.states {
					t.Errorf("the steps are %s, want %s", got, tt.states)
				}
			})
		})
	}
}

// No missing boot entry tells of these failures, and yet the same command must not succeed the next time.
func TestAFailureOutlastsItsRun(t *testing.T) {
	node := bootable(t)
	toplevel := node.Toplevel.String()
	for name, tt := range map[string]struct {
		goal   job.Goal
		reboot nodemap.Reboot
		after  string
		change func(*hosttest.Node)
	}{
		"a check after a reboot":       {job.GoalSwitch, "always", "well?", func(*hosttest.Node) {}},
		"the same with the goal boot":  {job.GoalBoot, "always", "well?", func(*hosttest.Node) {}},
		"a check with the goal test":   {job.GoalTest, "", "well?", func(*hosttest.Node) {}},
		"a check, with the entry made": {job.GoalSwitch, "", "well?", func(m *hosttest.Node) { m.SystemProfile, m.BootEntry = toplevel, toplevel }},
		"a reboot after a bad switch": {job.GoalSwitch, "always", "", func(m *hosttest.Node) {
			m.Running, m.Unproven, m.FailedUnits = toplevel, &hosttest.Baseline{Before: "/old", Systems: []string{toplevel}}, []string{"old.service"}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, node := newSite(t), node
				m := s.Add("n")
				m.Checks, m.Valid[toplevel] = map[string]bool{}, true
				node.Before, node.After = nil, hosttest.ParseSteps(tt.after)
				tt.change(m)
				for run := range 3 {
					got := s.runNodes(t.Context(), []nodemap.Node{node}, func(f *Fleet) { f.Goal, f.Deploy.Reboot = tt.goal, when(tt.reboot) })
					if v := got.verdicts(); v != "n degraded" && v != "n after-failed" {
						t.Errorf("run %d: %s: %s", run, got.verdicts(), got.reason("n"))
					}
				}
			})
		})
	}
}
