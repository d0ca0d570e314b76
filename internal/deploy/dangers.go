package deploy

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"time"

	"github.com/sourcegraph/conc/panics"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/storefiles"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// dangerLimit bounds the search for dangers on one host. A rollback is in a hurry.
const (
	dangerLimit         = 2 * time.Minute
	rollbackDangerLimit = 10 * time.Second
)

// warnOfDangers looks for dangers once the host has the new system, and before anything else changes there.
func (w *Worker) warnOfDangers(ctx context.Context) {
	next := w.Next()
	if !job.Recheck.Precedes(next) || next == job.Done || w.Record.Written() == job.System {
		return
	}
	found, due := w.findDangers(ctx, true)
	if !due {
		return
	}
	goesOn := w.Record.Add(found)
	for _, d := range w.Record.Dangers() {
		if goesOn && !d.Accepted {
			w.Log.Say(report.Progress{Phase: next.Name, Text: "DANGER: " + d.Text, Warning: true})
		}
	}
}

// findDangers reports false if there is nothing to look for. copied says that the host has the new system.
func (w *Worker) findDangers(ctx context.Context, copied bool) (found record.Inspection, due bool) {
	found.Moves = w.Record.Plan().Moves()
	if w.tools.Nodes == nil || len(found.Moves) == 0 || w.Record.Inspected(found.Moves) {
		return found, false
	}
	limit := dangerLimit
	if w.job.Rollback != nil {
		limit = rollbackDangerLimit
	}
	limited, cancel := context.WithTimeoutCause(ctx, limit, errors.New("no answer within "+limit.String()))
	defer cancel()
	for _, move := range found.Moves {
		var dangers []danger.Danger
		err := w.Session.Retry(limited, func() (err error) {
			// A bug in a rule is a failed search, and doesn't end the deploy.
			if caught := panics.Try(func() { dangers, err = w.dangersOf(limited, move, copied) }); caught != nil {
				return fmt.Errorf("deploy-ssh has a bug; please report it: %v", caught.Value)
			}
			return err
		})
		if err != nil {
			found.Failure = err.Error()
			break
		}
		for _, d := range dangers {
			if (d.Kind == danger.Boot || !move.OnlyBoots) && !slices.Contains(found.Dangers, d) {
				found.Dangers = append(found.Dangers, d)
			}
		}
	}
	return found, ctx.Err() == nil // the next phase reports an interrupt
}

func (w *Worker) dangersOf(ctx context.Context, move job.Move, copied bool) (_ []danger.Danger, err error) {
	plan := w.Record.Plan()
	onHost := storefiles.There{Host: w.Session, Dir: path.Dir(plan.ToBoot())}
	nearest := func(toplevel string, remote files.Store) danger.Place {
		if inStore(toplevel) {
			return danger.Place{Store: storefiles.Here{Dir: onHost.Dir}, Toplevel: toplevel}
		}
		return danger.Place{Store: remote, Toplevel: toplevel}
	}
	source := onHost
	if b := w.supply.buildHost(); b != nil && !copied {
		source.Host = b.Reader()
	}
	c := danger.Change{Node: plan.Node.Name, Nodes: w.tools.Nodes, Rollback: plan.Rollback != nil}
	c.Login.User, _ = w.Session.Login()
	c.Login.Elevation, c.Login.HasPassword = w.Session.Elevation(), w.Session.Remote != nil && w.Session.Remote.HasPassword()
	c.Login.HasFallback = len(plan.Node.FallbackHosts) > 0
	if id := w.Session.Identity; id != nil {
		_, err := netip.ParseAddr(id.Effective.Get("hostname"))
		c.Login.ByName = err != nil
	}
	c.Old, c.New, err = danger.Read(ctx, nearest(move.From, onHost), nearest(move.To, source), c.Login.User)
	if err != nil || !c.Differs() {
		return nil, err
	}
	if c.Host, err = onHost.Facts(ctx, c.Login.User, c.Questions()); err != nil {
		return nil, err
	}
	if plan.Here { // an sshd above us has let the operator in, perhaps as another user
		c.Host.Server, c.Host.Via = "", nil
	}
	c.Host.Container = plan.Host.Container != ""
	dangers := c.Find()
	for i, d := range dangers {
		if len(plan.Before) > 0 && (d.Name == "missing-device" || d.Name == "postgresql") {
			dangers[i].Advice += " If one of the node's steps prepares this, pass `--accept-danger " + d.Name + "`."
		}
	}
	return dangers, nil
}
