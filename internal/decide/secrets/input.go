package secrets

import (
	"maps"
	"path"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Input is all that the rules rest on. Each rule is a method that reads nothing else, so their order doesn't matter.
type Input struct {
	Job Job
	// Node declares the secrets. Beside those, only its ignored units, its steps and LeftOut count here.
	Node   nodemap.Node
	Host   Host
	System System
	// Source is nil for a run that leaves no deploy records.
	Source *Source
}

// Job is what the operator asks for and allows.
type Job struct {
	// Places says that the job compares the host's secrets with the map's, and writes those that differ. A rollback
	// does so only if it may reboot.
	Places bool
	// Replaces says that the job is meant to add, replace and remove secrets, as a deploy is.
	Replaces bool
	// Restores says that the job brings back what an earlier system had, as a rollback does.
	Restores bool
	// ProtectsOthersWork says that the job must not undo a colleague's change by accident.
	ProtectsOthersWork bool
	// Alone is the verb secrets, which leaves the system as it is.
	Alone bool
	// Unknown says that the nodes come from a source that can't declare secrets.
	Unknown bool
	// NoSecrets, NoSteps, Force and Overwrite are the flags with these names.
	NoSecrets, NoSteps, Force, Overwrite bool
	// MayOverwrite is true with Overwrite, and also for a saved plan, which has passed this check already.
	MayOverwrite bool
	// NoMap says that a rollback runs without a node map, and NamesGeneration that it was told where to go.
	NoMap, NamesGeneration bool
}

// Host is what the probe has found.
type Host struct {
	host.SecretFacts
	ProbedAt time.Time
	// Secrets are the result of comparing the host's secrets with the map's.
	Secrets []host.Secret
	// Differences say how the host differs from the target. The secrets are among them.
	Differences []verdict.Difference
	// Running is the running system, and Needs are the secrets that it declares for its services.
	Running string
	Needs   host.Needs
	// KeptFor is the system for which the host keeps old values after a failed or unfinished deploy; empty if it keeps none.
	KeptFor string
	// Failing are the units that have failed or keep restarting.
	Failing []string
	// SystemRecords are the deploy records of the host's systems.
	SystemRecords []host.Origin
}

// System is the target system, and what the plan does with it.
type System struct {
	// ToBoot is the toplevel that the host should boot, and ToRun that one or a specialisation of it.
	ToBoot, ToRun string
	// IsRunning says that the host runs ToBoot, or any of its specialisations.
	IsRunning bool
	// UpToDate says that neither the system nor a profile needs a change.
	UpToDate bool
	// Starts says that the job makes the system run, or previews that. Boots says that it makes it the default boot entry.
	Starts, Boots bool
	// Activates says that the running host switches to the system, and Reboots that it reboots into it.
	Activates, Reboots bool
	// CanRollBack says that the deploy has work to do, and an old system to return to if that fails.
	CanRollBack bool
	// Needs are the secrets that a new system declares for its services (nix/secrets.nix).
	Needs []string
	// RollbackNeeds are the same for the target of a rollback, which the host has read. RollbackMap refers to the node map
	// from which that target was deployed; empty if that is unknown.
	RollbackNeeds host.Needs
	RollbackMap   string
}

// Source says who deploys which revision, and what git knows about it.
type Source struct {
	Deployer host.Deployer
	// Run is what hosts remember about the run as a whole; nil unless it deploys systems.
	Run *host.RunRecord
	// Revision is nil without git. Branch is the [host.Stamp.Branch] of this deploy.
	Revision *host.Revision
	Branch   string
	// Digests are those of the encrypted files that the run has read, by path.
	Digests map[string]string
	// Ancestry and Matches compare our revision with [Plan.TheirRecord]; see [verdict.Replacement]. The job looks them up once a
	// first plan has named that record, and then decides again.
	Ancestry verdict.Ancestry
	Matches  map[string]verdict.Ancestry
	// PullIn is the repository in which git pull would bring the missing commits; empty if there is none.
	PullIn string
}

// canRestoreInPlace reports whether the host keeps old values for the system that it runs.
func (h *Host) canRestoreInPlace() bool { return h.KeptFor != "" && h.KeptFor == h.Running }

// Undeclared returns those of the names that the node doesn't declare. It returns none for an untrusted map, whose secrets we don't see.
func Undeclared(node nodemap.Node, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, declared := node.Secrets[name]
		return declared || len(node.LeftOut) > 0
	})
}

// nameOf returns the name of the secret with this path on the host.
func nameOf(node nodemap.Node, file string) string {
	for _, name := range slices.Sorted(maps.Keys(node.Secrets)) {
		if node.SecretFile(name) == file {
			return name
		}
	}
	return path.Base(file)
}

// inFlake reports whether a secret's value is stored in the flake, so that an old checkout has an old value.
func (in *Input) inFlake(name string) bool { return in.Node.Secrets[name].InFlake() }

// without returns the names that are not among the others.
func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// sortedSet returns the names in order, each of them once.
func sortedSet(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
