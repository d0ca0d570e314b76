package report

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Planned says what an apply would do to a node.
type Planned struct {
	// KeepsRestored says that a rollback has found the last deploy undone already.
	KeepsRestored bool `json:"-"`
	// MayBeUnwell says that a health check has not passed on a host that is up to date.
	MayBeUnwell bool `json:"-"`
	// AwaitsSteps says that the node has a danger, and that an apply refuses it unless a step in `before` removes that.
	AwaitsSteps bool `json:"-"`
	// AwaitsBuild says that the host builds for itself, and that the plan lacks what it has not built yet.
	AwaitsBuild bool `json:"-"`
	// Turn is the node's place in the rollout; nil unless it would change.
	Turn *rollout.Turn `json:"-"`

	Time time.Time `json:"time"`
	Node string    `json:"node"`
	Host string    `json:"host"`
	User string    `json:"user,omitempty"`
	// HostName is the host's own name for itself. Renaming is the one of the Warnings that says that it changes.
	HostName string `json:"-"`
	Renaming string `json:"-"`
	// By is who makes the plan.
	By host.Deployer `json:"-"`
	// Elevate is how the user becomes root, such as "doas -u ops sudo"; empty without an elevation.
	Elevate string `json:"elevate,omitempty"`
	// Verdict is how an apply would end if it would not change the host's system: unchanged, updated, or a
	// failure; else empty. Meaning and Next explain the verdict, Reason says what deploy-ssh saw.
	Verdict verdict.Verdict `json:"verdict,omitempty"`
	Meaning string          `json:"meaning,omitempty"`
	Next    string          `json:"next,omitempty"`
	Reason  message.Text    `json:"reason,omitempty"`
	// Commands are what to run next after a failure, in order.
	Commands []Command `json:"commands,omitempty"`
	// Actions are the changes of the apply, in order: "copy", "secrets", "activate", "profiles", "steps", "boot-entry", "reboot". "steps" is
	// what an earlier deploy has left of them.
	Actions []verdict.Action `json:"actions"`

	// Wanted is the node's toplevel; empty if it does not evaluate. WantedLabel is its
	// nixos-version; empty if it isn't built. Built is set if the deployer, a build host or the host has the whole
	// system; else packages and sizes are unknown.
	Wanted      string `json:"wanted,omitempty"`
	WantedLabel string `json:"wantedLabel,omitempty"`
	Built       bool   `json:"built"`
	// Revision is the commit of the flake, with "-dirty" if files differed; empty without one.
	Revision string `json:"revision,omitempty"`
	// BuildHost names the machine whose store has the closure in place of the deployer's; else empty.
	BuildHost string `json:"buildHost,omitempty"`
	// WantedSpecialisation is the specialisation that would run; empty for the base system.
	WantedSpecialisation string `json:"wantedSpecialisation,omitempty"`
	// RemovedGenerations are the numbers of the old generations that a good apply would remove.
	RemovedGenerations []int `json:"removedGenerations,omitempty"`
	// Now describes the host; nil if it did not answer.
	Now *PlannedHost `json:"now,omitempty"`
	// NextGeneration is the generation number that the new system would get; 0 if unknown.
	NextGeneration int `json:"nextGeneration,omitempty"`

	// Packages and Size are nil if the closures could not be compared, Copy and Space if they
	// don't matter, as for a host that is up to date.
	Packages *packages.Changes `json:"packages,omitempty"`
	Size     *SizeChange       `json:"size,omitempty"`
	Copy     *ToCopy           `json:"copy,omitempty"`
	Space    *Space            `json:"space,omitempty"`
	// Files are the differences in all other store paths; nil if they were not compared.
	Files *files.Changes `json:"files,omitempty"`
	// Dangers are changes that would lock us out, stop the next boot or hide data. That none was found is no proof of safety.
	Dangers []danger.Danger `json:"dangers,omitempty"`
	// Alerts are changes that may be mistakes, such as an address of the host's name that goes away. They refuse nothing.
	Alerts []string `json:"alerts,omitempty"`
	// Puts are the files that steps would change.
	Puts []files.Change `json:"puts,omitempty"`
	// Profiles are the profiles other than NixOS that would change.
	Profiles []PlannedProfile `json:"profiles,omitempty"`
	// Secrets are the secrets that are missing or different on the host, and old ones that the apply would remove.
	Secrets []PlannedSecret `json:"secrets,omitempty"`
	// Steps are the steps of the node map that the apply would deal with, in order.
	Steps []steps.Planned `json:"steps,omitempty"`
	// LeftOut names what --untrusted has left out. The record then speaks only of the system.
	LeftOut []string `json:"leftOut,omitempty"`
	// Predicted is what the activation would do to units, going by the unit files and the units that run; nil if the systems
	// were not compared, or if nothing is activated.
	Predicted *units.Prediction `json:"predictedUnits,omitempty"`
	// Units is the result of a dry activation; nil without one. If one was requested, NoUnits
	// says why there is none.
	Units   *Units       `json:"units,omitempty"`
	NoUnits message.Text `json:"noUnits,omitempty"`
	// BootEntryUnreadable is set if the host seems to boot the new system, but its boot loader can't confirm that. Every apply
	// then writes the boot entry.
	BootEntryUnreadable bool `json:"bootEntryUnreadable,omitempty"`
	// Reboot says why the apply would reboot the host; empty if it would not. DuringReboot are the steps meanwhile.
	Reboot       string          `json:"reboot,omitempty"`
	DuringReboot []steps.Planned `json:"duringReboot,omitempty"`
	// TrialBoot says how far that reboot is protected. It is absent if the host boots no other system than last time.
	TrialBoot *PlannedTrial `json:"trialBoot,omitempty"`
	// GoesBack is what the host returns to by itself if the activation or units fail: its old "system", or its old "secrets"
	// where only those change. It is empty if the host stays as it is then.
	GoesBack string `json:"goesBack,omitempty"`
	// SameBootParts says that the running system has the same kernel and so on, so any need for a reboot is older than this deploy.
	SameBootParts bool `json:"-"`
	// Upgrades are the services that keep data and would start with another version of their program.
	Upgrades []upgrade.Upgrade `json:"upgrades,omitempty"`
	// KeepsUpgrade is set if GoesBack is empty only because the deploy has an upgrade, or may have one.
	KeepsUpgrade bool `json:"keepsUpgrade,omitempty"`
	// RunsAlready are those of the upgrades that an earlier, failed deploy has made.
	RunsAlready []upgrade.Upgrade `json:"-"`
	// OnlyDowngrades says that the failure of a downgraded service is rolled back all the same.
	OnlyDowngrades bool `json:"-"`
	// NeedsReboot are the parts of the new system that take effect only after a reboot.
	NeedsReboot []string      `json:"needsReboot"`
	Warnings    message.Notes `json:"warnings"`
	Seconds     float64       `json:"seconds"`
}

// Unbuildable reports whether there is no system to deploy: it does not evaluate or build.
func (p Planned) Unbuildable() bool {
	return p.Verdict == verdict.EvalFailed || p.Verdict == verdict.BuildFailed
}

// Changes reports whether an apply would change something on the host. To rewrite an unreadable boot entry is no change.
func (p Planned) Changes() bool {
	onlyRewrites := p.BootEntryUnreadable && slices.Equal(p.Actions, []verdict.Action{verdict.ActBootEntry}) &&
		!RunsSteps(p) && len(p.Secrets)+len(p.Puts)+len(p.RemovedGenerations) == 0
	return (p.Verdict == "" || p.Verdict == verdict.Updated) && !onlyRewrites
}

// FileChanges returns those of the system and of each profile, as far as they were compared.
func (p Planned) FileChanges() []*files.Changes {
	all := append(lists.Map(p.Profiles, func(one PlannedProfile) *files.Changes { return one.Files }), p.Files)
	return lists.Filter(all, func(c *files.Changes) bool { return c != nil })
}

// PlannedSecret is a secret that is missing or different on the host. No field reveals anything about its contents.
type PlannedSecret struct {
	host.Secret
	// Restart are the units that would restart, if they run.
	Restart []string `json:"restart,omitempty"`
}

// PlannedHost describes a host, as far as a plan depends on it.
type PlannedHost struct {
	host.Identity
	host.State
}

// SizeChange has the unpacked sizes of the old and the new closure in bytes.
type SizeChange struct {
	Before int64 `json:"before"`
	After  int64 `json:"after"`
}

// ToCopy is what a host lacks of a closure.
type ToCopy struct {
	// Paths is the number of paths in the closure, Missing how many of them the host lacks, and
	// NarBytes the unpacked size of those.
	Paths    int   `json:"paths"`
	Missing  int   `json:"missing"`
	NarBytes int64 `json:"narBytes"`
	// CachesAsked is set if deploy-ssh asked the host's own caches for these. InCaches is how
	// many of them the caches have, so that the deployer need not send them.
	CachesAsked   bool  `json:"cachesAsked"`
	InCaches      int   `json:"inCaches"`
	InCachesBytes int64 `json:"inCachesBytes"`
	// Patches estimates what patches would save, if the copy can send any.
	Patches *Patches `json:"patches,omitempty"`
}

// Space has the free and the needed space on a host in bytes; -1 if the host does not report it.
type Space struct {
	StoreFree  int64 `json:"storeFree"`
	StoreNeeds int64 `json:"storeNeeds"`
	BootFree   int64 `json:"bootFree"`
	BootNeeds  int64 `json:"bootNeeds"`
}

// Units lists what an activation would do to the host's units.
type Units struct {
	Stop    []string `json:"stop"`
	Restart []string `json:"restart"`
	Reload  []string `json:"reload"`
	Start   []string `json:"start"`
	// Kept are units that change but would keep running.
	Kept []string `json:"kept"`
	// Systemd is set if systemd itself would restart.
	Systemd bool `json:"systemd,omitempty"`
}

// WithDiffs returns a copy whose JSON has the diffs.
func WithDiffs(p Planned) *Planned {
	reveal := func(changes []files.Change) []files.Change {
		changes = slices.Clone(changes)
		for i := range changes {
			changes[i].Diff = changes[i].Unified
		}
		return changes
	}
	revealAll := func(c *files.Changes) *files.Changes {
		if c == nil {
			return nil
		}
		c = new(*c)
		c.Changed = reveal(c.Changed)
		return c
	}
	p.Puts, p.Files, p.Profiles = reveal(p.Puts), revealAll(p.Files), slices.Clone(p.Profiles)
	for i := range p.Profiles {
		p.Profiles[i].Files = revealAll(p.Profiles[i].Files)
	}
	return &p
}

// RunsSteps reports whether a step would do something, maybe on a node whose system is as wanted.
func RunsSteps(n Planned) bool {
	return slices.ContainsFunc(n.Steps, func(s steps.Planned) bool { return s.State == steps.Runs })
}
