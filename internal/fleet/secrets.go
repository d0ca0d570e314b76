package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// placer brings the secrets of a node to its host; see [placement.Set].
type placer interface {
	Due(seen []host.Secret, force bool) []string
	Place(ctx context.Context, h placement.Host, due []string) error
	Settle(ctx context.Context, h placement.Host, how placement.Settling) (placement.Settled, error)
	Restore(ctx context.Context, h placement.Host, next string) error
	RestoreScript(h placement.Host, next string) string
	Tidy(ctx context.Context, h placement.Host, back bool) error
}

// placing is what a deploy knows about the secrets of its node, and what it has done.
type placing struct {
	// set is nil if the deploy leaves secrets alone. ask stands in front of a script that reads the host, which then
	// compares its secrets.
	set placer
	ask string
	// begun says that the deploy may have changed secrets on the host.
	begun bool
	// proven says that all secrets were seen to be as wanted, and that the units work that use changed ones.
	proven bool
	// asBefore says that the host was seen to have just the secrets again that the probe found.
	asBefore bool
	// unrestored says that the old secrets could not be brought back.
	unrestored bool
	// restored is the host after the way back of its secrets, and broken are the units that didn't work then.
	restored *host.Host
	broken   []placement.Unit
}

// secretsOf are the secrets that a deploy brings to the node's host; nil if it leaves them alone.
func (f *Fleet) secretsOf(node nodemap.Node) (*placement.Set, error) {
	places := f.Rollback == nil && (f.Goal.activates() || f.Goal == GoalSecrets)
	if f.NoSecrets || !places && f.rebootMode(node) == nodemap.RebootNever {
		return nil, nil
	}
	set, err := placement.New(node, f.Vault)
	if err != nil {
		return nil, err
	}
	return set, nil
}

// takeSecrets prepares the deploy for the secrets of its node.
func (d *deployment) takeSecrets(set *placement.Set) {
	if set == nil {
		return
	}
	d.placing.set, d.placing.ask = set, set.Ask()
	if d.fleet.place != nil {
		d.placing.set = d.fleet.place(d.node, set)
	}
}

// placesSecrets reports whether the deploy deals with secrets.
func (d *deployment) placesSecrets() bool { return d.placing.set != nil }

// brokenBySecrets are the units that still count against a deploy with --no-secrets. Other deploys restart and judge them, and a
// rollback must not be held up.
func (d *deployment) brokenBySecrets() []string {
	if !d.fleet.NoSecrets || d.fleet.Rollback != nil || d.fleet.AcceptDegraded {
		return nil
	}
	return verdict.BrokenBySecrets(d.host, d.node.Ignores)
}

// secretsDue reports whether there is something to do about the host's secrets.
func (d *deployment) secretsDue() bool {
	return d.placesSecrets() && (d.needs(verdict.ActSecrets) || d.fleet.Force && len(d.node.Secrets) > 0)
}

// secretsDueNow is secretsDue where no reboot comes first, which would empty the folder.
func (d *deployment) secretsDueNow() bool {
	return d.secretsDue() && (d.staysUp() || d.activates())
}

// judgeSecrets is the judgement of a host that gets nothing but its secrets. Its system is as wanted, whichever it is.
func (d *deployment) judgeSecrets() outcome {
	running, err := storepath.Parse(d.host.Running)
	switch {
	case err != nil:
		return end(verdict.Unusable, "the host runs no NixOS system: "+err.Error())
	case verdict.UnderWay(d.host):
		return end(verdict.Locked, "another deploy of this host is under way")
	}
	d.node.Toplevel = running
	if s := d.unmetNeeds(); s.end != nil {
		return s
	}
	if d.secretsDue() {
		return outcome{detail: d.secretsDetail()}
	}
	s := end(verdict.Unchanged, "")
	s.detail = "the secrets are as wanted"
	return s
}

// secretsDetail says how the host's secrets differ from what is wanted.
func (d *deployment) secretsDetail() string {
	var all []string
	for _, difference := range d.differences() {
		if difference.Action() == verdict.ActSecrets {
			all = append(all, difference.String())
		}
	}
	if len(all) == 0 {
		return "its secrets are written again"
	}
	return strings.Join(all, "; ")
}

// plannedSecrets are the secrets of the host that the deploy would change.
func (d *deployment) plannedSecrets() []report.PlannedSecret {
	if !d.secretsDue() {
		return nil
	}
	var all []report.PlannedSecret
	for _, s := range d.host.Secrets {
		if s.State == host.SecretSame {
			continue
		}
		all = append(all, report.PlannedSecret{Secret: s, Restart: d.node.Secrets[s.Name].Restart})
	}
	return all
}

// placeSecrets brings the node's secrets to the host and keeps the old ones there.
func (d *deployment) placeSecrets(ctx context.Context) outcome {
	if ctx.Err() != nil {
		return end(verdict.NotStarted, "interrupted before the secrets were placed; the host was not changed")
	}
	due := d.placing.set.Due(d.host.Secrets, d.fleet.Force)
	if len(due) == 0 {
		return outcome{}
	}
	d.placing.begun = true
	err := d.onHost(ctx, func() error { return d.placing.set.Place(ctx, d.remote, due) })
	switch {
	case err != nil && ctx.Err() != nil:
		return end(verdict.NotStarted, "interrupted while the secrets were placed")
	case remote.IsLost(err):
		if _, gone := d.lookFor(ctx, d.host.Running, "its old system", err.Error()); gone != nil {
			return outcome{end: gone}
		}
		return end(verdict.BeforeFailed, err.Error())
	case err != nil:
		return end(verdict.BeforeFailed, err.Error())
	}
	return outcome{detail: "placed " + strings.Join(due, ", ")}
}

// placeAgain places the secrets that a host has lost by its reboot. Units may wait for them.
func (d *deployment) placeAgain(ctx context.Context, h host.Host) error {
	if !d.placesSecrets() {
		return nil
	}
	due := d.placing.set.Due(h.Secrets, false)
	if len(due) == 0 {
		d.placing.proven = true // the reboot has removed what nobody declares
		return nil
	}
	d.placing.begun, d.placing.proven = true, false
	return d.placing.set.Place(ctx, d.remote, due)
}

// keptSecrets reports whether the host may have kept old secrets, for this deploy or for one that has not ended well.
func (d *deployment) keptSecrets() bool {
	return d.placing.begun || d.placesSecrets() && d.host.SecretsOpen
}

// secretsGoBack brings back the old secrets before the host activates its old system, so that units start with them.
func (d *deployment) secretsGoBack(ctx context.Context, old string) []string {
	if !d.keptSecrets() {
		return nil
	}
	if err := d.onHost(ctx, func() error { return d.placing.set.Restore(ctx, d.remote, old) }); err != nil {
		return []string{"units of the old system started with new secrets: " + err.Error()}
	}
	return nil
}

const lostByReboot = "the host has rebooted and lost its secrets; deploy-ssh secrets places them again"

// lostSecretsNote says what helps a host that has none of its secrets, as after a reboot.
func lostSecretsNote(h host.Host) []string {
	if !h.LacksSecrets() {
		return nil
	}
	return []string{"the host has none of its secrets, as after a reboot; deploy-ssh secrets places them without a deploy"}
}

// renew restarts the units that use changed secrets, and makes sure that the host works with these.
func (d *deployment) renew(ctx context.Context) outcome {
	if ctx.Err() != nil {
		return d.renewalFailed(ctx, ctx.Err())
	}
	before := d.host
	if d.after != nil {
		before = *d.after
	}
	settled, err := d.settledSecrets(ctx, placement.Settling{
		Toplevel: d.node.Toplevel.String(), Failed: before.FailedUnits, Compares: d.beforeReboot != nil,
		Steady: d.beforeSwitch != nil && d.beforeReboot == nil && len(before.FailedUnits) == 0 && d.fleet.Rollout.Chosen() != rollout.Lockstep,
	})
	if err != nil {
		return d.renewalFailed(ctx, err)
	}
	d.after = &settled.Host
	decision := d.judgeRenewal(before, settled)
	s := outcome{detail: restartedUnits(settled), notes: decision.Notes}
	switch {
	case decision.Verdict == verdict.Degraded && d.fleet.AcceptDegraded:
		s.notes = append(s.notes, "accepted: "+decision.Reason)
	case decision.Verdict != verdict.Switched:
		decision.Notes = nil
		s.end = &decision
		return s
	}
	// One of the units can be what lets people in.
	if len(settled.Units) > 0 {
		if why := d.loginFails(ctx); why != "" {
			return end(verdict.NoLogin, "after units restarted with new secrets: "+why)
		}
	}
	d.placing.proven = true
	// The checks of the steps have seen the host with its old secrets.
	clear(d.stepping.read)
	d.forgetOld()
	return s
}

// settledSecrets sets late owners and restarts units. It may be repeated after a lost connection.
func (d *deployment) settledSecrets(ctx context.Context, how placement.Settling) (settled placement.Settled, err error) {
	how.Time = d.settings().SettleTime()
	err = d.onHost(ctx, func() (err error) {
		settled, err = d.placing.set.Settle(ctx, d.remote, how)
		how.Steady = false // this try may have restarted units
		return err
	})
	return settled, err
}

// judgeRenewal judges a host whose units have restarted.
func (d *deployment) judgeRenewal(before host.Host, settled placement.Settled) verdict.Decision {
	var restarted []verdict.Restarted
	for _, u := range settled.Units {
		restarted = append(restarted, verdict.Restarted(u))
	}
	return verdict.Renewal(verdict.Renewed{
		Wanted: d.toRunNow(), Before: before, After: settled.Host, Restarted: restarted, Absent: settled.Absent, Stopped: settled.Stopped,
		Broken: settled.Broken, Ignore: d.node.Ignores,
	})
}

// renewalFailed is how the deploy ends if nobody has seen the units work with their new secrets.
func (d *deployment) renewalFailed(ctx context.Context, err error) outcome {
	if ctx.Err() != nil {
		return end(verdict.Unknown, "interrupted before deploy-ssh saw the units work with their changed secrets")
	}
	if remote.IsLost(err) {
		return end(verdict.Unknown, err.Error()+"; the host ran the wanted system when it was last seen")
	}
	return end(verdict.Degraded, err.Error())
}

func restartedUnits(settled placement.Settled) string {
	var names []string
	for _, u := range settled.Units {
		names = append(names, u.Name)
	}
	if len(names) == 0 {
		return ""
	}
	return "restarted with new secrets: " + strings.Join(names, ", ")
}

// concludeSecrets ends what the deploy has begun with the secrets of the host: it brings the old ones back if the host is
// on its old system, and has the host forget them if all went well. Otherwise the host keeps them for the next deploy.
func (d *deployment) concludeSecrets(ctx context.Context, decision verdict.Decision) verdict.Decision {
	if !d.answered {
		return decision
	}
	if !d.placing.begun && !d.secretsDue() {
		if decision.Verdict.Good() && d.placesSecrets() && len(d.node.Secrets) > 0 && (len(d.stepping.taken) > 0 || d.started()) {
			return d.compareSecretsAgain(ctx, decision)
		}
		if d.lostSecrets() {
			decision.Notes = append(decision.Notes, lostByReboot)
		}
		return decision
	}
	last := d.host.Running
	if d.after != nil {
		last = d.after.Running
	}
	wentBack := decision.Verdict == verdict.WentBack || decision.Verdict == verdict.RolledBack
	switch {
	case decision.Verdict.Good() && d.placing.proven:
		return d.tidySecrets(ctx, decision)
	case (d.placing.begun || wentBack) && steps.Reverts(decision.Verdict, d.toRun(), d.host.Running, last, d.host.SecretsOpen):
		return d.restoreSecrets(ctx, decision, last)
	case d.placing.begun && decision.Verdict.Row().Class == verdict.Open:
		decision.Notes = append(decision.Notes, "the host may have new secrets; it keeps the old ones until a deploy ends well")
	}
	return decision
}

// lostSecrets reports whether a reboot that the deploy has not asked for has emptied the folder of the node's secrets.
func (d *deployment) lostSecrets() bool {
	return len(d.node.Secrets) > 0 && d.beforeReboot == nil && d.lastSeen().BootID != d.host.BootID
}

// tidySecrets ends a good deploy that has changed secrets. The host compares them before it removes the old ones.
func (d *deployment) tidySecrets(ctx context.Context, decision verdict.Decision) verdict.Decision {
	err := d.onHost(ctx, func() error { return d.placing.set.Tidy(ctx, d.remote, false) })
	declared := len(d.node.Secrets) > 0
	switch {
	case err == nil:
		return decision
	case placement.Foreign(err):
		return d.degradedBySecrets(decision, cause.LostSecrets, err.Error())
	case declared && remote.IsLost(err):
		return secretsUnseen(decision, err)
	}
	decision.Notes = append(decision.Notes, "the host still has old secrets, and any that the map no longer has; the next deploy removes them: "+err.Error())
	if !declared {
		return decision
	}
	return d.compareSecretsAgain(ctx, decision) // the script may have failed before its comparison
}

// compareSecretsAgain ends a good deploy. Steps and the activation can change secrets, and keep nobody else from doing so.
func (d *deployment) compareSecretsAgain(ctx context.Context, decision verdict.Decision) verdict.Decision {
	var now host.Host
	err := d.onHost(ctx, func() (err error) {
		now, err = d.read(ctx, remote.Script{Doing: "comparing the secrets", Text: d.placing.ask + probe.Secrets})
		return err
	})
	if err != nil {
		return secretsUnseen(decision, err)
	}
	if why := verdict.SecretsAmiss(now); why != "" {
		return d.degradedBySecrets(decision, cause.LostSecrets, why)
	}
	return decision
}

const restIsDone = "; the rest of the deploy is done"

// secretsUnseen ends a deploy that was good until the last comparison of its secrets got no answer.
func secretsUnseen(decision verdict.Decision, err error) verdict.Decision {
	why := "the last check of the secrets got no answer: " + err.Error()
	return verdict.Decision{Verdict: verdict.Unknown, Cause: cause.Cause{Kind: cause.UnseenSecrets}, Reason: why + restIsDone, Notes: decision.Notes}
}

// degradedBySecrets ends a deploy that is good but for its secrets.
func (d *deployment) degradedBySecrets(decision verdict.Decision, kind cause.Kind, why string) verdict.Decision {
	if d.fleet.AcceptDegraded {
		decision.Notes = append(decision.Notes, "accepted: "+why)
		return decision
	}
	return verdict.Decision{Verdict: verdict.Degraded, Cause: cause.Cause{Kind: kind}, Reason: why + restIsDone, Notes: decision.Notes}
}

// restoreSecrets brings back the secrets of the old system, which the host runs.
func (d *deployment) restoreSecrets(ctx context.Context, decision verdict.Decision, running string) verdict.Decision {
	set := d.placing.set
	var settled placement.Settled
	err := d.onHost(ctx, func() error { return set.Restore(ctx, d.remote, "") })
	if err == nil {
		settled, err = d.settledSecrets(ctx, placement.Settling{Toplevel: running, Failed: d.host.FailedUnits})
	}
	if err == nil {
		d.placing.restored = &settled.Host
		err = d.onHost(ctx, func() error { return set.Tidy(ctx, d.remote, true) })
	}
	if err != nil && !placement.Foreign(err) { // the old ones are foreign to this deploy
		d.placing.unrestored = d.placing.restored == nil // otherwise only their copies are left
		return notRestored(decision, "the old secrets of the host: "+err.Error())
	}
	switch {
	case settled.Host.BootID != d.host.BootID:
		decision.Notes = append(decision.Notes, lostByReboot)
		return decision
	case !d.host.SecretsOpen && !hasAgain(settled.Host.Secrets, d.host.Secrets):
		d.placing.unrestored = true
		return notRestored(decision, "the host has other secrets than before the deploy")
	}
	d.placing.asBefore = !slices.ContainsFunc(settled.Host.Secrets, func(s host.Secret) bool { return !slices.Contains(d.host.Secrets, s) })
	note := "the host has its old secrets again"
	switch {
	case d.host.SecretsOpen:
		note += "; that can also take back the changes of an earlier deploy that did not end well"
	case !d.placing.asBefore:
		note += ", and keeps those that it lacked"
	}
	for _, u := range settled.Units {
		if !verdict.Restarted(u).Works(settled.Host) && !d.node.Ignores(u.Name) {
			note += fmt.Sprintf("; %s does not run with them (%s)", u.Name, u.After)
			d.placing.broken = append(d.placing.broken, u)
		}
	}
	decision.Notes = append(decision.Notes, note)
	decision.Notes = append(decision.Notes, verdict.UnprovenNote(settled.Host)...)
	return decision
}

// notRestored puts first in the result that the host lacks its old secrets.
func notRestored(decision verdict.Decision, what string) verdict.Decision {
	decision.Reason = strings.TrimSuffix("NOT RESTORED: "+what+"\n"+decision.Reason, "\n")
	return decision
}

// hasAgain reports whether the host has all secrets again that it had before. Those that were missing may be there now.
func hasAgain(now, before []host.Secret) bool {
	return !slices.ContainsFunc(before, func(s host.Secret) bool {
		return s.State != host.SecretMissing && !slices.Contains(now, s)
	})
}

// loginFails says why nobody can log in any more.
func (d *deployment) loginFails(ctx context.Context) string {
	_, err := activate.Confirm(ctx, d.remote, d.runOf(activate.Test))
	var exit *remote.ExitError
	if err == nil || errors.As(err, &exit) || ctx.Err() != nil { // on another boot, whoever reads the host next says so
		return ""
	}
	return err.Error()
}
