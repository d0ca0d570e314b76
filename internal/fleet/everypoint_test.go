package fleet

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// sweptJob is a deploy of one node, which [TestFaultAtEveryPoint] repeats.
type sweptJob struct {
	name string
	// system is what the NixOS host has to do: "new", "same" or "reboot". Without a system it is "none", or another OS.
	system string
	goal   job.Goal
	// secrets, after and profiles are as ParseSecrets, ParseSteps and ProfileNamed read them.
	secrets, after, profiles string
	// locksOut is the profile whose new package lets nobody in, or "nixos".
	locksOut string
	// want is the verdict without a fault.
	want verdict.Verdict
}

// play deploys with the fault, and reports whether that has struck.
func (j sweptJob) play(t *testing.T, toplevel string, fault *hosttest.Fault) (result report.Result, struck bool) {
	s := newSite(t)
	m := s.Add("n")
	m.SecretStates, m.DropsPackets, m.SwitchTime, m.Fault = hosttest.ParseSecrets(j.secrets), true, 4*time.Second, fault
	node, v := hosttest.NodeWithSecrets(toplevel, m.SecretStates)
	node.After = hosttest.ParseSteps(j.after)
	switch j.system {
	case "new":
	case "reboot":
		node.Deploy.Reboot = when("always")
	case "same":
		m.Running, m.SystemProfile, m.BootEntry = toplevel, toplevel, toplevel
	case hosttest.OtherLinux, hosttest.MacOS:
		m.LeaveNixOS(j.system)
		dropSystem(&node)
	default:
		dropSystem(&node)
	}
	for name := range strings.FieldsSeq(j.profiles) {
		p := hosttest.ProfileNamed(name)
		node.Profiles = append(node.Profiles, p)
		m.AddProfile(name, p.Kind, hosttest.PackageOf(name, "old"))
	}
	m.Checks["health"] = false
	m.Flaws = map[string]hosttest.Flaw{hosttest.PackageOf(j.locksOut, "new"): hosttest.FlawLocksOut}
	if j.locksOut == "nixos" {
		m.Flaws[toplevel] = hosttest.FlawLocksOut
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s.Interrupt = cancel
	f := s.fleetWith(func(f *Fleet) { f.Vault, f.Goal = v, j.goal })
	return s.apply(ctx, f, []nodemap.Node{node}, nil)[0], m.Faulted
}

// TestFaultAtEveryPoint interrupts a deploy, fails a call, cuts the connection and lets the guard run out, before and during each call
// and login in turn. The oracle judges the results. A deploy that locks everybody out must not succeed, whatever happens.
func TestFaultAtEveryPoint(t *testing.T) {
	t.Parallel()
	toplevel, kinds := hosttest.WriteSystem(t, "new"), []hosttest.FaultKind{hosttest.FaultInterrupt, hosttest.FaultDenied, hosttest.FaultLost}
	kinds = append(kinds, hosttest.FaultTimeUp, hosttest.FaultOutage)
	if tooltest.Quick(t) {
		kinds = kinds[:1]
	}
	for _, j := range []sweptJob{
		{name: "everything", system: "new", secrets: "used:changed", after: "warm!", profiles: "home", want: verdict.Switched},
		{name: "a secret", system: "same", secrets: "used:changed", want: verdict.Updated},
		{name: "profiles alone", system: hosttest.OtherLinux, after: "warm!", profiles: "home app", want: verdict.Switched},
		{name: "a step rolls all back", system: "new", after: "health?<", profiles: "home", want: verdict.WentBack},
		{name: "a system locks out", system: "new", locksOut: "nixos", want: verdict.RolledBack},
		{name: "a secret locks out", system: "same", secrets: "sshd:changed", want: verdict.WentBack},
		{name: "a secret locks out with the verb secrets", system: "same", goal: job.GoalSecrets, secrets: "sshd:changed", want: verdict.WentBack},
		{name: "a secret locks out beside a new system", system: "new", secrets: "sshd:changed", want: verdict.WentBack},
		{name: "a secret locks out after a reboot", system: "reboot", secrets: "sshd:changed", want: verdict.NoLogin},
		{name: "a step locks out", system: "same", after: "firewall^*", want: verdict.NoLogin},
		{name: "the guard undoes a step that locks out", system: "same", after: "config!/* firewall^/*", want: verdict.AfterFailed},
		{name: "and one that ends the connection", system: "new", secrets: "used:changed", after: "config!/ tunnel=/", want: verdict.AfterFailed},
		{name: "steps with undos", system: "new", after: "config!/ migrate!/", want: verdict.Switched},
		{name: "a step locks out without a system", system: "none", after: "firewall^", profiles: "app", want: verdict.NoLogin},
		{name: "a home locks out beside a system", system: "new", profiles: "home", locksOut: "home", want: verdict.WentBack},
		{name: "a custom profile locks out", system: hosttest.OtherLinux, profiles: "home app", locksOut: "app", want: verdict.WentBack},
		{name: "nix-darwin locks out", system: hosttest.MacOS, profiles: "system", locksOut: "system", want: verdict.WentBack},
	} {
		t.Run(j.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				if r, _ := j.play(t, toplevel, nil); r.Verdict != j.want {
					t.Fatalf("without a fault: %s (%s), want %s", r.Verdict, r.Reason.Whole(), j.want)
				}
			})
			for _, kind := range kinds {
				for _, late := range []bool{false, true} {
					j.sweep(t, toplevel, hosttest.Fault{Kind: kind, At: hosttest.AnyMoment, Late: late})
				}
			}
		})
	}
}

// sweep moves a fault through the deploy until that ends before the fault's moment.
func (j sweptJob) sweep(t *testing.T, toplevel string, fault hosttest.Fault) {
	// Later moments only repeat the tries to log in to a host that lets nobody in.
	const most = 60
	for struck := true; struck && fault.Skips < most; fault.Skips++ {
		struck = false
		t.Run(fmt.Sprint(fault), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var r report.Result
				r, struck = j.play(t, toplevel, new(fault))
				if r.Verdict.Good() && !j.want.Good() {
					t.Errorf("the verdict is %s, and %s without the fault", r.Verdict, j.want)
				}
			})
		})
	}
}
