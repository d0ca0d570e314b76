// Package job says what to do on one node's host. A [Job] is what the operator wants, and [Decide] makes a [Plan] of
// it for a host that has answered: the verb plan prints that, and apply runs it. It is pure.
package job

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Options are what the operator asks of all nodes of a run.
type Options struct {
	// Goal is how far to go; empty means [GoalSwitch].
	Goal Goal
	// Deploy has the values of the flags, which win over those of each node.
	Deploy nodemap.Deploy
	Limits Limits
	// UnderOpenTofu says that OpenTofu has started the deploy, and won't repeat a successful one for a new flag.
	UnderOpenTofu bool
	// ActivateFirst activates the system even on hosts that get every system by a reboot.
	ActivateFirst bool
	// InstallBootloader installs the boot loader itself anew, also on a host that is as wanted.
	InstallBootloader bool
	// NoCheck skips the hosts' pre-switch checks and inhibitors.
	NoCheck bool
	// AcceptDegraded makes the boot entry even if units have failed.
	AcceptDegraded bool
	// Force takes steps that can act although their checks hold, and writes files anew that are as wanted.
	Force bool
	// NoSteps leaves the nodes' steps out, and NoSecrets leaves the secrets on the hosts as they are.
	NoSteps, NoSecrets bool
	// SecretsUnknown says that the nodes come from a source that can't declare secrets. Those on the hosts stay, as with
	// NoSecrets, but a system is still refused if it would lack one.
	SecretsUnknown bool
	// Ciphertexts has the digests of the encrypted files that the run has read, by path.
	Ciphertexts map[string]string
	// Rollback, if not nil, takes hosts to an earlier generation of their own instead of to their node's toplevel.
	Rollback *rollback.Request
	// Source is what hosts remember of this run, and what protects the work of others; nil for neither.
	Source *Source
	// RunRecord is what hosts remember about the run as a whole; nil unless it deploys systems.
	RunRecord *host.RunRecord
	// Planned, if not nil, is the applied plan, by node. A host that has changed since it was made is left alone.
	Planned map[string]report.Planned
}

// Limits bound the waits of a deploy.
type Limits struct {
	// LockAttempts and LockInterval say how often to try for the lock of switch-to-configuration,
	// which another switch may hold. A deploy waits as long for one that holds the host.
	LockAttempts int
	LockInterval time.Duration
	// Finalize is how long to wait for the boot entry.
	Finalize time.Duration
	// Reconnect is how long to try to connect again when the connection is lost during a switch.
	Reconnect time.Duration
	// Silence is how long a host may say nothing while a switch is followed; 0 means 2 min.
	Silence time.Duration
	// Reboot is how long a host may take to answer again after a reboot.
	Reboot time.Duration
	// ProbeAge is how old a probe may be when the first write begins; 0 means [DefaultProbeAge].
	ProbeAge time.Duration
}

const (
	// DefaultProbeAge is the ProbeAge of an operator who gives none.
	DefaultProbeAge = time.Minute
	// plannedProbeAge is how old a probe may be where a plan is applied. That is to be done on
	// hosts that have not moved, so they are probed once more before the first change.
	plannedProbeAge = 5 * time.Second
	// ContainerSwitchLimit limits an activation in a container, whose manager might stop it half-way otherwise.
	ContainerSwitchLimit = 15 * time.Minute
)

// DefaultLimits are the limits of an operator who gives none.
func DefaultLimits() Limits {
	return Limits{
		LockAttempts: 60, LockInterval: time.Second,
		Finalize: 5 * time.Minute, Reconnect: 5 * time.Minute, Reboot: 10 * time.Minute, ProbeAge: DefaultProbeAge,
	}
}

// Source says who deploys, and what the systems were made from.
type Source struct {
	Deployer host.Deployer
	// Repository is the flake's folder on the deployer; empty without one.
	Repository string
	// MapAt refers to the node map at a commit. Only a rollback from a git repository has it.
	MapAt func(commit string) string
	// Revisions are by node. A system that was given as a store path has none.
	Revisions map[string]*host.Revision
	// Branch is the [host.Stamp.Branch] of those revisions.
	Branch string
	// HasLibrary says that the flake is known to have deploy-ssh as an input.
	HasLibrary bool
}

// Job is what a run wants of one node, resolved once from the flags and the map.
type Job struct {
	Options
	Policy Policy
	Node   nodemap.Node
	// Settings are the node's, under the flags.
	Settings   nodemap.Deploy
	RebootMode nodemap.Reboot
	// Here says that the host is the machine that we run on.
	Here bool
	// AssumesMac says that only the host has said that the node's system is nix-darwin.
	AssumesMac bool
	// Lockstep says that a stop rule can end the job between any two phases.
	Lockstep bool
	// BuildsOnHost says that the host builds its system itself. BuildHost names the machine that has built it, if
	// that is not the deployer.
	BuildsOnHost bool
	BuildHost    string
}

// New resolves the job of a node.
func New(o Options, node nodemap.Node, here bool) Job {
	o.Goal, o.Limits.ProbeAge = cmp.Or(o.Goal, GoalSwitch), cmp.Or(o.Limits.ProbeAge, DefaultProbeAge)
	if o.Planned != nil {
		o.Limits.ProbeAge = min(o.Limits.ProbeAge, plannedProbeAge)
	}
	j := Job{Options: o, Node: node, Settings: o.Deploy.Over(node.Deploy), Here: here}
	if here {
		node.Deploy.Reboot = nil // we never reboot this machine, so the map's wish would fail each deploy
	}
	if j.RebootMode = RebootMode(o.Goal, o.Deploy, node); node.NoSystem {
		j.withoutSystem()
	}
	j.Policy = PolicyOf(j.Options)
	return j
}

// RebootMode says when a run with this goal and these flags reboots the node's host.
//
// The map's value counts for a whole deploy only: whoever asks for just a boot entry expects no reboot.
func RebootMode(goal Goal, flags nodemap.Deploy, node nodemap.Node) nodemap.Reboot {
	switch {
	case goal == GoalSwitch:
		return flags.Over(node.Deploy).RebootWhen()
	case goal == GoalBoot && flags.RebootWhen() == nodemap.RebootAlways:
		return nodemap.RebootAlways
	}
	return nodemap.RebootNever
}

// MakesRun reports whether the host should run the wanted system in the end, by an activation or by a reboot.
func (j *Job) MakesRun() bool { return j.Goal.Activates() || j.RebootMode != nodemap.RebootNever }

// startsSystem reports whether the job is about what the host runs.
func (j *Job) startsSystem() bool { return j.MakesRun() || j.Goal == GoalDryActivate }

// FinishesSteps reports whether the job can finish steps, also those that the map no longer has.
func (j *Job) FinishesSteps() bool { return !j.NoSteps && j.MakesRun() }

// HasSteps reports whether the job takes steps of the map.
func (j *Job) HasSteps() bool { return j.FinishesSteps() && len(j.Node.Before)+len(j.Node.After) > 0 }

// StepNeeds are the store paths that the steps need on the host.
func (j *Job) StepNeeds() []nodemap.Need {
	if !j.HasSteps() {
		return nil
	}
	return j.Node.HostNeeds()
}

// DuringReboot are the steps to take while the host is down.
func (j *Job) DuringReboot() []nodemap.Step {
	if j.NoSteps {
		return nil
	}
	return j.Node.DuringReboot
}

// StepNames names all steps of the node.
func (j *Job) StepNames() []string {
	return lists.Map(slices.Concat(j.Node.Before, j.Node.DuringReboot, j.Node.After), func(step nodemap.Step) string { return step.Name })
}

// Step returns the step of that name, if the map has it.
func (j *Job) Step(name string) (nodemap.Step, bool) {
	for _, step := range slices.Concat(j.Node.Before, j.Node.After) {
		if step.Name == name {
			return step, true
		}
	}
	return nodemap.Step{}, false
}

// PlacesSecrets reports whether the job deals with secrets. A rollback does so only after a reboot, and a job that
// only makes a boot entry only if that boot can use one.
func (j *Job) PlacesSecrets() bool {
	own := j.Goal.Activates() || j.Goal == GoalSecrets || j.Goal == GoalBoot && j.Node.HasLastingSecrets()
	return !j.LeavesSecrets() && (j.Policy.ReplacesSecrets && own || j.RebootMode != nodemap.RebootNever)
}
