package deploy

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/status"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Availability reads whether the host is available, and leaves the connection open for the next reading. If it can't read the
// host, it returns why instead. For ownDeploy, see [status.Vitals]. mayCopy lets it send the programs that health checks lack there.
func (w Visit) Availability(ctx context.Context, ownDeploy string, mayCopy bool) (reading rollout.Reading, unread *verdict.Decision) {
	w.Forget(w.job)
	w.entry.system = probe.Observe("", probe.WithUnitChanges(), probe.WithStoppedServices(""))
	var err error
	caught := bug.Catch(func() {
		if !w.Session.Alive() {
			w.Session.Close()
			w.connect(ctx)
		}
		if w.Record.End() == nil {
			w.probe(ctx)
		}
		if w.Record.End() == nil {
			vitals := status.Vitals{Plan: w.Record.Plan(), OwnDeploy: ownDeploy, Answers: map[string]steps.Seen{}}
			err = w.readVitals(ctx, &vitals)
			if err == nil && mayCopy && vitals.Busy() == "" {
				err = w.askWithCopies(ctx, &vitals)
			}
			reading = vitals.Availability()
		}
	})
	if caught != nil {
		err = caught.AsError()
	}
	w.Record.Add(record.Failed{Failure: w.Fail(ctx, err)})
	return reading, w.Record.End()
}

// readVitals takes the readings that follow the probe. A healthy host without health checks needs none.
func (w Visit) readVitals(ctx context.Context, v *status.Vitals) (err error) {
	if v.Busy() != "" {
		return nil
	}
	if len(v.Plan.Assessment.Crashing) > 0 {
		if v.Again, err = w.Session.Reread(ctx, session.Reading(probe.Failures)); err != nil {
			return err
		}
	}
	checks := v.HealthChecks()
	return w.steps.inquire(ctx, v.Answers, agenda{guards: checks, checks: checks})
}

// askWithCopies sends the programs of the unasked checks, as far as the deployer has them, and asks again. After an update of nixpkgs,
// they all have store paths that a host lacks until its own deploy. That deploy also removes the roots of this copy, once they are a day old.
func (w Visit) askWithCopies(ctx context.Context, v *status.Vitals) error {
	checks := v.Unasked()
	needs := nodemap.Node{After: checks, Facts: v.Plan.Node.Facts, Needs: v.Plan.Node.Needs}.HostNeeds()
	order := w.supply.newOrder(v.Plan, report.Copy)
	order.Needs = lists.Filter(needs, func(need nodemap.Need) bool { return inStore(need.Path.String()) })
	if len(checks) == 0 || len(order.Needs) == 0 {
		return nil
	}
	if _, err := w.supply.deliver(ctx, v.Plan, order); err != nil {
		return ctx.Err() // the checks stay unasked, and the run warns of that
	}
	return w.steps.inquire(ctx, v.Answers, agenda{guards: checks, checks: checks})
}
