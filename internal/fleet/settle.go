package fleet

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// settle ends the secrets and the steps of a deploy whose phases have ended so. Every node comes here. An interrupt
// doesn't end this: it has a time of its own.
func (d *deployment) settle(ctx context.Context, ended verdict.Decision) verdict.Decision {
	ctx = context.WithoutCancel(ctx)
	decision := d.concludeSecrets(ctx, ended) // a host that returns to its pool needs those of its system
	decision = d.doubt(ctx, decision)
	decision = d.concludeSteps(ctx, ended.Verdict, decision)
	decision = d.judgeNeeds(decision)
	if ended.Verdict.Good() && d.reconnects > 0 {
		return d.lookAfterReconnect(ctx, decision)
	}
	return decision
}

const rebootedLate = "the host rebooted at the end of the deploy"

// lookAfterReconnect finds out whether a reboot has cost a good deploy its connection after the last phase.
func (d *deployment) lookAfterReconnect(ctx context.Context, decision verdict.Decision) verdict.Decision {
	now, err := d.reread(ctx, reading(probe.Observe(d.node.Toplevel.String())))
	if err != nil {
		decision.Notes = append(decision.Notes, "the connection was lost at the end of the deploy: "+err.Error())
		return decision
	}
	if now.BootID == d.lastSeen().BootID {
		return decision
	}
	d.after = &now
	if d.makesRun() && now.Running != d.toRun() {
		return verdict.Decision{Verdict: verdict.Rebooted, Reason: rebootedLate + " and runs " + orUnreadable(now.Running), Notes: decision.Notes}
	}
	decision.Notes = append(decision.Notes, rebootedLate)
	if decision.Verdict.Good() && d.placesSecrets() && len(d.node.Secrets) > 0 {
		return d.degradedBySecrets(decision, cause.LostSecrets, "the host has lost its secrets")
	}
	return decision
}
