package cli

import (
	"path/filepath"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// begin starts a run that switches hosts. It also prepares --retry-failed. Relative flake
// references start from dir. The caller must close the output.
func (f *switchFlags) begin(p Process, m *mapFlags, verb, ref, dir string, nixArgs []string) *output {
	out := newOutput(p, m.json, m.noProgress, f.verbose)
	m.passwords.needed = f.goal != fleet.GoalBuild
	// The reference of a plan from another folder may mean another flake here.
	if here, _ := filepath.Abs(p.path(".")); dir == p.Dir || dir == here {
		out.call = callOf(p, m.set, verb, ref, nixArgs)
	}
	there := p
	there.Dir = dir
	head := history.Head{Verb: verb, Map: mapSum(there, ref, nixArgs, m.combined), Goal: string(f.goal), Reboot: string(f.reboot), Time: out.began}
	head.To, head.Retry = f.to, f.reports.retry
	out.keep(p, f.reports, head)
	if f.reports.retry {
		m.retry = func() ([]history.Run, error) { return f.reports.earlierRuns(p, head) }
	}
	out.recall(p, f.reports.dir, head.Map)
	out.start(ref, string(f.goal))
	return out
}

// fleet returns a fleet that deploys as the flags say. command limits a remote command.
func (f *switchFlags) fleet(identities map[string]*ssh.Identity, command time.Duration, out *output) *fleet.Fleet {
	// A command that follows a switch runs for longer, but reports something now and then.
	f.limits.Silence = command + 10*time.Second
	return &fleet.Fleet{
		Identities:     identities,
		RequirePins:    f.requirePins,
		Limits:         f.limits,
		Goal:           f.goal,
		ActivateFirst:  f.given("goal"),
		Deploy:         f.overrides(),
		NoCheck:        f.noCheck,
		AcceptDegraded: f.acceptDegraded,
		NoSteps:        f.noSteps,
		Rollout:        f.rollout,
		Call:           out.call,
		Emit:           out.emit,

		InstallBootloader: f.installBootloader,
	}
}
