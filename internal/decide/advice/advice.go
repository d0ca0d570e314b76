// Package advice says what to do after a node has failed: one sentence, and commands to paste. It is pure.
package advice

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Case is how a node has ended.
type Case struct {
	verdict.Decision
	// State is what the last reading of the host shows.
	State verdict.State
	Node  string
	Call  Call
	// Root says that the login leads to root on the host.
	Root bool
	// Left says that the host no longer runs its last good system. Back is the generation of that system; 0 if unknown.
	Left bool
	Back int
	// BackCommit, if not empty, names that system in place of its generation.
	BackCommit string
	// OldSecrets says that the host has kept secrets to which that generation can return, although it runs.
	OldSecrets bool
	// Secrets are those that the deploy has placed, if it has left the system alone.
	Secrets []string
	// NoTimer says that the operator has turned the rollback timer off, as people do to change how they log in.
	NoTimer bool
	// Edited are those of the failed units whose settings the deploy has changed.
	Edited []string
	// OnlyReloads says that all the failed units run, but could not be reloaded.
	OnlyReloads bool
	// RefusedReloads are those of the failed units that only a restart gives their new settings.
	RefusedReloads []string
	// Guests are the containers and guests that are lost, or in a crash loop.
	Guests []guests.Guest
	// FailedDowngrades are those after which units have failed, in this run or in the failed ones right before it.
	FailedDowngrades []string
	// Losses are the dangers that would refuse a rollback to Back.
	Losses []danger.Danger
	// Accepted are the acceptances of dangers that the map gives the node.
	Accepted []string
	// PendingKernel says that the run has switched to a system whose kernel or kernel modules the host has not booted.
	PendingKernel bool
	// OnDeployer says that the host is the machine that we run on, which we never reboot.
	OnDeployer bool
	// Rebooted says that the host has booted the new system.
	Rebooted bool
	// BackTo is the specialisation of that generation, "" for its base; nil if the deploy has to do with none.
	BackTo *string
	// FailedStep has failed after the activation, and a rollback runs it again.
	FailedStep string
	// CheckFailed says that a health check has failed after the activation.
	CheckFailed bool
	// Rollback says that the run is one, and Chosen is the generation that it went to.
	Rollback bool
	Chosen   int
	// FreezeReason is for the freeze that a successful rollback offers; empty if it offers none.
	FreezeReason string
	// Candidates are generations that the operator may choose, because a plain rollback has found no target.
	Candidates []int
	// Commit is that of rollback --to; nil for other runs.
	Commit *Commit
	// Selector, if not empty, selects those of the node's profiles that the run was about.
	Selector string
	// Profile is the one that Back is about; empty for the NixOS system.
	Profile string

	// retryPurpose replaces "again" where no deploy has come before the advice.
	retryPurpose string
}

// Advice is what a result says.
type Advice struct {
	// Reason is that of the decision, below a line that names the cause.
	Reason   message.Text
	Meaning  string
	Next     string
	Commands []report.Command
}

// Reason returns the reason of a failure, below a line that names its cause if that is known.
func Reason(d verdict.Decision) message.Text {
	headline := byCause[d.Cause.Kind].headline
	if headline == "" {
		return d.Reason
	}
	return message.Of(strings.ReplaceAll(headline, "SUBJECT", d.Cause.Subject)+"\n", d.Reason)
}

// For returns the advice for a case.
func For(c Case) Advice {
	if c.Verdict.Good() {
		return forSuccess(c)
	}
	switch {
	case c.Cause.Kind != 0:
	case c.Verdict == verdict.Degraded && len(c.Units) == 0:
		c.Cause.Kind = cause.NoUnit // the verdict's own words are about units
	case c.Verdict == verdict.Degraded:
		c.Cause.Kind = cause.FailedUnits
	case c.Verdict == verdict.WentBack && len(c.Units) > 0:
		c.Cause.Kind = cause.UnitsSentBack
	}
	c.State.OnlySecrets = report.Some(c.Secrets)
	c.State.Rollback = c.Rollback
	general := c.Verdict.On(c.State)
	r, known := byCause[c.Cause.Kind]
	if !known {
		if r.commands, known = byVerdict[c.Verdict]; !known {
			r.commands = []command{again}
		}
	}
	if edited, applies := afterEdit[c.Cause.Kind]; applies && len(c.Edited) > 0 {
		r = edited
		c.Cause.Subject = report.Some(c.Edited)
	}
	if c.Commit != nil && c.Cause.Kind == cause.NoGeneration {
		r = commitOutOfReach
	}
	isAboutUnits := c.Cause.Kind == cause.FailedUnits || c.Cause.Kind == cause.UnitsSentBack
	if isAboutUnits && c.OnlyReloads && c.Rollback {
		r = row{next: stuckReload, commands: []command{journal, rebootHost}}
	}
	if len(c.FailedDowngrades) > 0 {
		c.Left = false
		if isAboutUnits {
			r.next = afterFailedDowngrade(c.FailedDowngrades)
		}
	}
	if c.Verdict == verdict.NoLogin && c.NoTimer && c.Cause.Kind != cause.LocalElevation && r.headline == "" {
		r = row{next: c.State.Say(changedLogin), commands: []command{again}}
	}
	if c.Cause.Kind == cause.MissedAll && c.Call.InCI { // a bare --run looks for the run in this machine's reports
		r.next = "Name the nodes to roll back, or add --run=RUN with a run that deploy-ssh history lists."
	}
	if c.Verdict == verdict.RolledBack || c.Cause.Kind == cause.LockOutSentBack {
		c.Call = c.Call.without("accept-danger") // or a retry before the fix would cut the host off again
	}
	fill := strings.NewReplacer("SUBJECT", c.Cause.Subject, "EFFECTS", danger.Effects(c.Cause.Subject), "MAPLINE", danger.MapLine(c.Accepted, c.Cause.Subject)).Replace
	a := Advice{Reason: Reason(c.Decision), Meaning: cmp.Or(c.State.Say(meanings[c.Cause.Kind]), general.Meaning), Next: cmp.Or(fill(r.next), general.Next)}
	switch { // in these cases the reason already has the rest of the verdict's meaning
	case c.Verdict == verdict.WentBack && (c.Cause.Kind == cause.TestLoginUnsigned || c.Cause.Kind == cause.TestLoginHeld):
		a.Meaning = meanings[cause.LockOutSentBack]
	case c.Verdict == verdict.RolledBack && c.Cause.Kind != cause.TrialIgnored && c.Cause.Kind != cause.TrialFallbackFailed:
		a.Meaning = "The host rolled back to its old system by itself."
		if c.Rollback {
			a.Meaning = "The host undid the rollback by itself."
		}
	}
	a.Next += permanentLogin(c)
	a = a.aboutSecrets(c)
	if c.Log != "" && c.Verdict != verdict.Degraded && c.Cause.Kind != cause.UnitsSentBack { // there the units' journals say more
		a.Reason = message.Of(a.Reason, "\n", message.Message{Kind: message.HostLog, Text: "log on the host: " + c.Log, File: c.Log})
	}
	if c.CheckFailed && len(c.Units) == 0 && !c.Rollback {
		a.add(c, serviceOutput)
	}
	if c.Verdict == verdict.Degraded || c.Verdict.Is(verdict.Undone) {
		a.add(c, guestLogs(c.Guests)...)
	}
	a.Commands = append(a.Commands, Restart(c, c.RefusedReloads)...)
	a.add(c, r.commands...)
	if c.PendingKernel && isAboutUnits && len(c.FailedDowngrades) == 0 {
		a.suggestKernel(c)
	}
	a.warnOfLosses(c)
	return a.keeping(c.Call.Variables)
}

func forSuccess(c Case) Advice {
	a := Advice{Reason: c.Reason, Meaning: c.Verdict.Row().Meaning}
	if c.Verdict == verdict.Switched && c.State.Runs == verdict.None {
		a = Advice{Meaning: "The host's profiles are up to date."}
	}
	a.add(c, freeze)
	return a.ifRollbackStays(c)
}

// add adds those of some commands that fit the case.
func (a *Advice) add(c Case, commands ...command) {
	for _, command := range commands {
		made := command(c)
		if made.Line == "" || slices.Contains(a.Commands, made) {
			continue
		}
		a.Commands = append(a.Commands, made)
		if made.Purpose == "go back" && c.FailedStep != "" {
			a.Next += fmt.Sprintf(" A rollback must also pass the step %q, unless you add --no-steps.", c.FailedStep)
		}
	}
}

// suggestKernel adds a kernel that waits for a reboot as one possible cause of failed units.
func (a *Advice) suggestKernel(c Case) {
	const pending = "The host has not booted this system's kernel and modules yet. If a failed unit needs them, as a graphics driver does, "
	if c.OnDeployer {
		a.Next = sentences(a.Next, pending+"deploy with --goal boot, and reboot.")
		return
	}
	a.Next = sentences(a.Next, pending+"deploy with --reboot.")
	a.add(c, rebootInstead)
}

// Offer makes this rollback the one that the advice suggests.
func (c *Case) Offer(r verdict.Rollback) {
	c.Left = true
	c.Back, c.BackTo = r.Generation, r.Specialisation
	if r.Unconfirmed {
		c.Back = 0 // so that the operator chooses another generation
	}
	c.Rebooted = r.Reboots && !c.OnDeployer && !c.Call.forbidsReboot()
	c.OldSecrets = r.OnlySecrets
}

// A host names units and runs. Only names of these forms go into a command.
var (
	unitName = regexp.MustCompile(`^\w[\w:.@\\-]{0,254}$`)
	logName  = regexp.MustCompile(`^/run/deploy-ssh/[\w-]+/[a-z-]+\.log$`)
)
