package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has the advice of status, which goes by the state of a host. That of a result goes by the cause of a run's failure.

// Broken describes a host that status has found broken: its assessment, and what the comparison with the flake has added.
type Broken struct {
	verdict.Assessment
	Rejected Rejected
	// HasFlake says that the host already has the flake's system, profiles and secrets, and Differs that the flake has others.
	// Without a comparison, neither is set.
	HasFlake, Differs bool
	// Unfinished says that the last deploy has not succeeded, and Repaired that what failed in it works by now.
	Unfinished, Repaired bool
	// FailedAtBoot says that the activation at boot has failed, and none has followed.
	FailedAtBoot bool
	// Followers are the services that are down because they need a failed unit.
	Followers []string
	// CheckFails says that a health check fails or gives no answer, and LacksSecrets that some of the node's secrets are missing.
	CheckFails, LacksSecrets bool
	// MayNotBoot says that the default system has a danger for the boot, and WantsDefault that the flake has that system.
	MayNotBoot, WantsDefault bool
	// PendingKernel says that the host runs the flake's system, but not yet its kernel or kernel modules.
	PendingKernel bool
	// RollbackDowngrades says that the rollback would start an older version of a service with data.
	RollbackDowngrades bool
	// Frozen says that the host would refuse a deploy.
	Frozen bool
	// BeforeEdit is set if the only reason for the rollback is that a unit has failed soon after a deploy changed it.
	BeforeEdit *BeforeEdit
}

// BeforeEdit describes the rollback to before the deploy that has last changed a failed unit.
type BeforeEdit struct {
	// Commit names its target; empty if only the generation does.
	Commit string
	// LaterDeploys is how many deploys have followed that one.
	LaterDeploys int
	// Refusals are the dangers that would refuse the rollback. It isn't offered then.
	Refusals []danger.Danger
}

// explain says what the rollback undoes if it is offered, or else why it would be refused.
func (e *BeforeEdit) explain(isOffered bool) string {
	switch {
	case e == nil:
	case len(e.Refusals) > 0:
		return "A rollback to before that deploy would be refused, because " + e.Refusals[0].Text + "."
	case isOffered && e.LaterDeploys > 0:
		return "The rollback to before that deploy also undoes " + report.Counted(e.LaterDeploys, "later deploy") + "."
	}
	return ""
}

// Rejected is what the flake still has although the host has rolled back from it.
type Rejected struct {
	// System has failed, or somebody has rolled it back. Unconfirmed says only that no login has confirmed it.
	System, Unconfirmed bool
	Profiles            []string
	// Secrets differ from those that a rollback has restored. They may have been corrected since.
	Secrets []string
}

// FixTheFlake is for a host that differs from the flake for a good reason.
const FixTheFlake = stillInFlake + " Fix or revert that change before you deploy."

// BootsRejected follows [FixTheFlake] if that system has become the default again.
const BootsRejected = "A reboot would start that system too, unless you roll back first."

const stillInFlake = "Your flake still has the system that the host has rolled back from."

// Warning is empty if nothing was rejected.
func (r Rejected) Warning() string {
	var all []string
	switch {
	case r.System:
		all = append(all, FixTheFlake)
	case r.Unconfirmed:
		all = append(all, "No login confirmed the system that your flake has, so the host rolled back from it. Find out why before you deploy it again.")
	}
	if len(r.Profiles) > 0 {
		all = append(all, "Your flake still has the version of "+report.Some(r.Profiles)+" that the host has rolled back from. Fix or revert that change before you deploy.")
	}
	if len(r.Secrets) > 0 {
		all = append(all, "The host has rolled back its last change of secrets. Make sure that you have corrected "+report.Some(r.Secrets)+" before you deploy.")
	}
	return sentences(all...)
}

func (r Rejected) any() bool {
	return r.System || r.Unconfirmed || len(r.Profiles)+len(r.Secrets) > 0
}

// MindTheData follows advice that offers a rollback which downgrades a service.
const MindTheData = "The newer version may have changed its data, so have a backup ready before you roll back."

// ForBroken returns the next steps for a broken host. c says how to reach it.
func ForBroken(c Case, b Broken) Advice {
	c.Units, c.Sockets = b.BrokenUnits(), b.Damage.Deaf
	c.Call = c.Call.only(statusFlags...)
	c.Call.Verb, c.Call.Caller, c.Call.Retries = "apply", "", false
	c.Call.Repeats = c.Call.Reaches && !c.Call.NoMap && b.mayDeploy() // no row can offer a deploy without this
	c.retryPurpose, c.State.Boots = "deploy", verdict.Wanted          // for rebootHost; see reloadIsStuck
	target := b.target()
	if target.System != "" && !target.Unconfirmed {
		c.Offer(target)
	}
	if b.BeforeEdit != nil && target == b.Rollback {
		c.BackCommit = b.BeforeEdit.Commit
	}

	r := b.remedy(c)
	a := Advice{Next: r.next}
	if len(c.Units) > 0 {
		a.add(c, journal, restartDeaf)
		a.Commands = append(a.Commands, Restart(c, b.Damage.Refused)...)
	} else if b.CheckFails {
		a.add(c, serviceOutput)
	}
	a.add(c, guestLogs(c.Guests)...)
	a.add(c, r.commands...)
	if len(b.Failed) > 0 && len(b.Downgraded) > 0 && !b.failsAfterDowngrade() {
		a.Next = sentences(a.Next, newerData)
	}
	a.Next = sentences(a.Next, b.BeforeEdit.explain(c.Left))
	if b.RollbackDowngrades && len(c.Losses) == 0 && slices.Contains(a.Commands, goBack(c)) {
		a.Next = sentences(a.Next, MindTheData)
	}
	if target.Unconfirmed {
		a.Next = sentences(a.Next, fmt.Sprintf("No login confirmed generation %d when the host last switched to it, so choose another one for a rollback.", target.Generation))
		a.add(c, generations)
	}
	if b.mayNeedKernel() {
		c.Call.Repeats = c.Call.Reaches && !c.Call.NoMap
		a.suggestKernel(c)
	}
	a.Next = strings.TrimSpace(sentences(a.Next, b.warning()))
	if len(a.Commands) == 0 {
		a.add(c, warnings)
	}
	if b.Differs || (!b.HasFlake && (b.Unfinished || b.EntryFailed)) {
		a.add(c, compare)
	}
	a.warnOfLosses(c)
	return a
}

// target is the rollback that would help; it has no system if there is none.
func (b Broken) target() verdict.Rollback {
	isRefused := b.BeforeEdit != nil && len(b.BeforeEdit.Refusals) > 0
	switch {
	case b.Rollback.System != "" && !isRefused && !b.failsAfterDowngrade():
		return b.Rollback
	case b.MayNotBoot && b.History != nil && b.History.Rollback.Rule == verdict.KeepsRunning:
		return verdict.Rollback{Destination: b.History.Rollback}
	}
	return verdict.Rollback{}
}

// fails reports whether the host shows right now that what was deployed doesn't work.
func (b Broken) fails() bool { return b.StillFails || b.CheckFails || len(b.LostGuests) > 0 }

func (b Broken) failsAfterDowngrade() bool { return b.fails() && len(b.FailedDowngrades) > 0 }

// reloadIsStuck reports whether only reloads have failed, in a rollback to the system that a reboot starts.
func (b Broken) reloadIsStuck() bool {
	if b.History == nil || len(b.Damage.Unreloaded) == 0 || len(b.BrokenUnits()) > len(b.Damage.Unreloaded) {
		return false
	}
	last, _, isRollback := b.History.LastRollback()
	return isRollback && last.System == b.Runs && b.Boots == b.Runs
}

func (b Broken) wantsBadSystem() bool { return b.Rejected.any() || (b.MayNotBoot && b.WantsDefault) }

// acceptsFlake reports whether the host has what the flake has, and nothing speaks against deploying that again.
func (b Broken) acceptsFlake() bool { return b.HasFlake && !b.wantsBadSystem() && !b.Frozen }

// mayDeploy reports whether a deploy would only finish what the host already has, and nothing shows that it would fail again.
// That the flake differs is no evidence of a fix.
func (b Broken) mayDeploy() bool {
	return b.acceptsFlake() && (!b.fails() || b.onlyBootFailed())
}

// onlyBootFailed reports whether the system had worked until its activation failed at boot, which explains whatever else fails.
func (b Broken) onlyBootFailed() bool {
	return b.FailedAtBoot && !b.StillFails && b.Rollback.System == ""
}

func (b Broken) mayNeedKernel() bool {
	mayReboot := b.acceptsFlake() && !b.failsAfterDowngrade() && !b.EntryFailed && len(b.Damage.Unreloaded) == 0
	return b.PendingKernel && len(b.BrokenUnits()) > 0 && mayReboot
}

// warning is about what the flake still has. After a failed downgrade, a revert would lead away from the data.
func (b Broken) warning() string {
	if r := b.Rejected; r.System && b.failsAfterDowngrade() {
		return sentences(stillInFlake, Rejected{Profiles: r.Profiles, Secrets: r.Secrets}.Warning())
	}
	return b.Rejected.Warning()
}

// remedy is the table of next steps. The first row that fits the host counts. A row has words only for what its commands don't say.
func (b Broken) remedy(c Case) row {
	start := func(c Case) report.Command { return resetAndStart(c, b.Failed, b.Followers) }
	canFinish := c.Left && b.Rollback.Rule == verdict.Finishes
	switch {
	case b.MayNotBoot:
		return row{next: "Replace the default system before the next reboot.", commands: []command{goBack}}
	case b.LacksSecrets:
		return row{commands: []command{placeSecrets, goBack}}
	case b.onlyBootFailed():
		return row{next: "A deploy activates the system again. Fix the cause too, or the next boot will fail in the same way.", commands: []command{bootLog, again}}
	case b.failsAfterDowngrade():
		return row{next: afterFailedDowngrade(b.FailedDowngrades)}
	case b.EntryFailed && !canFinish && c.Cause.Kind != 0:
		return byCause[c.Cause.Kind]
	case b.EntryFailed && !canFinish:
		return row{commands: []command{log, again}}
	case len(b.LostGuests) > 0 && len(b.BrokenUnits()) == 0 && !b.CheckFails && !canFinish: // a rollback wouldn't start them
		return row{next: "Start or remove them, then deploy again. To go on without them, deploy with --accept-degraded."}
	case b.reloadIsStuck():
		return row{next: stuckReload, commands: []command{journal, rebootHost}}
	case b.fails() && c.Left && !b.Unfinished && !canFinish: // the deploy had succeeded, so the cause may be on the host
		return row{commands: []command{journal, start, goBack}}
	case canFinish, b.fails() && c.Left: // without broken units, journal is the log of the switch
		return row{commands: []command{journal, goBack}}
	case b.StillFails:
		return row{commands: []command{journal, start, generations}}
	case b.Repaired && b.HasFlake:
		return row{commands: []command{again, goBack}}
	case b.Repaired:
		return row{commands: []command{compare, goBack}}
	case b.Unfinished:
		return row{commands: []command{journal, start, goBack, again}}
	case len(b.Failed) > 0, b.RejectedDefault != "":
		return row{commands: []command{start, goBack}}
	}
	return row{}
}

// newerData is for units that fail on a host that has returned to an older version of a service.
const newerData = "If the failed units refuse the data of the newer version, deploy a fix for that one, or restore a backup."

// bootLog shows each failed snippet with the lines before it.
var bootLog = onHost("look", "sh", "-c", `journalctl -b | grep -hsB9 "snippet .* failed" - /run/log/stage*`)

var warnings = logs("-b", "-p", "warning")

// serviceOutput shows what services have printed last. Those lines have the priority "info" even if they are errors, and in the
// whole journal they are lost among the lines about our own logins.
var serviceOutput = onHost("look", "journalctl", "-n", "100", "_TRANSPORT=stdout")

func compare(c Case) report.Command {
	c.Node = cmp.Or(c.Selector, c.Node)
	return c.other("compare", "plan", statusFlags)
}

// ForOthers returns the commands for a host that isn't broken: the log of crashing services, and the plan if the flake differs.
func ForOthers(c Case, crashing []string, differs bool) []report.Command {
	var a Advice
	c.Units = crashing
	a.add(c, journal)
	a.add(c, guestLogs(c.Guests)...)
	if differs {
		a.add(c, compare)
	}
	return a.Commands
}

// sentences joins those that are not empty.
func sentences(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), " ")
}
