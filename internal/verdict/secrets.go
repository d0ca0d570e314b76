package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// secretStates are those of secrets that are not as wanted.
var secretStates = []host.SecretState{host.SecretMissing, host.SecretChanged, host.SecretLate, host.SecretUnproven, host.SecretExtra}

// secretsByState names the secrets that are not as wanted, such as "missing: db, key; extra: old".
func secretsByState(h host.Host) string {
	parts := lists.Map(secretStates, func(state host.SecretState) string { return named(string(state)+": ", h.SecretsIn(state)) })
	return strings.Join(nonEmpty(parts...), "; ")
}

// SecretsAmiss says which secrets are not as wanted on a host that should have them all by now; empty if none.
func SecretsAmiss(h host.Host) string {
	reasons := nonEmpty(
		named("the host lacks the owner or group of these secrets, or somebody has changed their permissions: ", h.SecretsIn(host.SecretLate)),
		named("these secrets were changed or removed during the deploy: ", h.SecretsIn(host.SecretMissing, host.SecretChanged)),
		named("another deploy has failed meanwhile, so units might not use these secrets: ", h.SecretsIn(host.SecretUnproven)),
	)
	return strings.Join(reasons, "; ")
}

// UnprovenNote names the secrets that a failed deploy leaves on a host, and says what helps.
func UnprovenNote(h host.Host) []string {
	text := named("secrets from a failed deploy stay on the host: ", h.SecretsIn(host.SecretUnproven))
	if text == "" {
		return nil
	}
	return []string{text + "; the next deploy, or deploy-ssh secrets, restarts their units"}
}

// Renewed is what we know about a host whose units have restarted because their secrets have changed.
type Renewed struct {
	// OnlyStale says that the units have restarted because they were stale, which a changed file can cause too.
	OnlyStale bool
	// Wanted is the system that the host should run.
	Wanted string
	// Baseline is from before the restart, and After is the host when its services were steady again.
	Baseline  Baseline
	After     host.Host
	Restarted []Restarted
	// Absent should have restarted, and the host doesn't have them.
	Absent []string
	// Stopped use a changed secret and are wanted, but somebody had stopped them; or they are dependents that a condition keeps down.
	Stopped []string
	// Busy are running jobs of timers, which keep their old secret until they end.
	Busy []string
	// Own keep their old secret too, because their restart would end the deploy.
	Own []string
	// Starved are wanted, but down, and need a secret that stays missing.
	Starved []string
	// Broken have failed during restarts, so their failure is not old.
	Broken []string
	Blame  Blame
}

// Restarted is a unit with its state, such as "failed", before its restart and when services were steady again.
type Restarted struct{ Name, Before, After string }

// Works reports whether the unit does what it should on a host that was seen when services were steady. One that systemd
// starts again and again runs at most moments.
func (r Restarted) Works(after host.Host) bool {
	return slices.Contains([]string{"active", "reloading", "restarting", "done"}, r.After) && !slices.Contains(after.FailedUnits, r.Name)
}

// Renewal judges whether the host works with its secrets. Its verdict is [Switched] if it does.
func Renewal(r Renewed) Decision {
	before, after, spared := r.Baseline, r.After, r.Blame.Spares(r.After)
	before.Failed = lists.Without(before.Failed, r.Broken)
	what := "new secrets"
	if r.OnlyStale {
		what = "changed secrets or files"
	}
	switch {
	case after.BootID != before.BootID:
		return Rebooted.Because("the host rebooted while units restarted with " + what + ", and it runs " + show(after.Running))
	case after.Running != r.Wanted:
		return Superseded.Because("while units restarted with " + what + ", somebody switched the host to " + show(after.Running))
	case after.UnitsUnread != "":
		return Unknown.Because(message.Quoting("units have restarted with "+what+", but they could not be listed", after.UnitsUnread))
	}
	reasons, notes := r.Blame.stoppedGuests(after)
	hasLostGuests := len(reasons) > 0
	var down, ignored []string
	var restarted, broken []string
	for _, u := range r.Restarted {
		restarted = append(restarted, u.Name)
		switch {
		case u.Works(after):
		case spared(u.Name):
			ignored = append(ignored, u.Name)
		default:
			down = append(down, fmt.Sprintf("%s (%s)", u.Name, u.After))
			broken = append(broken, u.Name)
		}
	}
	others := lists.Without(r.Blame.Failures(before, after), restarted)
	reasons = append(reasons, nonEmpty(
		named("does not run with its "+what+": ", down),
		named("failed when units restarted with "+what+": ", others),
		SecretsAmiss(after),
	)...)
	damage := Damage{Refused: RefusedReloads(after)}.without(spared)
	reasons = append(reasons, damage.Reasons()...)
	notes = append(notes, nonEmpty(
		named("a changed secret lists these units in restart, but the host doesn't have them or doesn't allow starting them: ", r.Absent),
		named("these units depend on a changed secret, but stay down because they were stopped or their condition fails: ", r.Stopped),
		named("not restarted, because it is a timer's running job; its next run reads the changed secret: ", r.Busy),
		named("not restarted with the changed secret, because that would end this deploy: ", r.Own),
		named("does not run with its new secrets, but ignored: ", ignored),
	)...)
	if len(reasons) > 0 {
		d := Decision{Verdict: Degraded, Notes: notes, Units: slices.Concat(broken, others, damage.Refused)}
		d.Reason = message.Of(strings.Join(reasons, "; "), whyRefused(after, damage.Refused))
		switch {
		case len(d.Units) == 0 && hasLostGuests:
			d.Cause.Kind = cause.StoppedGuests
		case len(d.Units) == 0:
			d.Cause.Kind = cause.SecretsAmiss
		case slices.Equal(d.Units, damage.Refused):
			d.Cause.Kind = cause.RefusedReload
		}
		return d
	}
	return Decision{Verdict: Switched, Notes: notes}
}
