package fleet

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// copy sends the closure to the host, or that of the derivation if the host builds.
func (d *deployment) copy(ctx context.Context) outcome {
	if !d.copies() {
		return outcome{detail: "the closure is already on the host"}
	}
	began := time.Now()
	toplevel := ""
	if !d.host.Valid {
		toplevel = d.sent()
	}
	runs := ""
	if d.host.UID == 0 { // otherwise the store may not trust the user
		runs = d.host.Running
	}
	sent, err := d.copyClosure(ctx, closure.Job{
		Toplevel: toplevel, Runs: runs, Needs: d.stepNeeds(), Derivations: d.buildsOnHost(), From: d.buildHost(),
		Boots: d.fleet.Goal.boots() && !d.buildsOnHost(),
		Meter: func(text string) {
			if !d.supply.silent.Load() {
				d.meter(report.Copy, text)
			}
		},
		Progress: func(text string) {
			if !d.supply.silent.Load() {
				d.progress(report.Copy, text, false)
			}
		},
	})
	s := outcome{notes: sent.Notes, copied: copied(sent)}
	var other *otherMachineError
	switch {
	case err != nil && errors.Is(ctx.Err(), context.Canceled):
		s.end = &verdict.Decision{Verdict: verdict.NotStarted, Reason: "interrupted during the copy; the host was not changed"}
	case errors.As(err, &other):
		s.end = &verdict.Decision{Verdict: verdict.WrongHost, Reason: err.Error()}
	case err != nil:
		s.end = &verdict.Decision{Verdict: verdict.CopyFailed, Reason: err.Error(), Cause: cause.Of(err)}
		if local := (*child.Error)(nil); errors.As(err, &local) && local.Killed() {
			s.end.Cause.Kind = cause.DeployerMemory
		}
	default:
		s.detail = fmt.Sprintf("%v in %.1fs", sent, time.Since(began).Seconds())
	}
	return s
}

// copies reports whether the host may lack the system, or what its steps need. The probe has only looked
// for the system.
func (d *deployment) copies() bool { return !d.host.Valid || len(d.stepNeeds()) > 0 }

// stepNeeds are the store paths that the steps of the deploy need on the host.
func (d *deployment) stepNeeds() []nodemap.Need {
	if !d.hasSteps() {
		return nil
	}
	return d.node.HostNeeds()
}

// copyClosure copies a closure to the host.
func (d *deployment) copyClosure(ctx context.Context, job closure.Job) (closure.Sent, error) {
	target := copyTarget{d.remote, d.connection, sameHost{&d.access}}
	if d.fleet.copy != nil {
		return d.fleet.copy(ctx, d.node.Name, target, job)
	}
	if d.isHere() {
		job.Runs = "" // so that nothing is sent unasked
		return d.copier().Copy(ctx, hereTarget{target, d.identity().Dir()}, job)
	}
	return d.copier().Copy(ctx, target, job)
}

// copier is the fleet's, with the node's settings.
func (d *deployment) copier() closure.Engine {
	e := d.fleet.Copier
	e.NoSubstitute, e.Delta = !d.settings().Substitutes(), d.settings().DeltaWhen()
	return e
}

// copyTarget is the host as a copy sees it. A copy can start again over a new connection, which
// leads to the same machine.
type copyTarget struct {
	*remote.Runner
	*ssh.Connection
	again sameHost
}

func (t copyTarget) Reopen(ctx context.Context) error { return t.again.Reopen(ctx) }

// Compressed makes sure that the same machine answers on the second connection.
func (t copyTarget) Compressed(ctx context.Context) (*ssh.Connection, error) {
	second, err := t.Connection.Compressed(ctx)
	if err != nil {
		return nil, err
	}
	if err := t.again.vet(ctx, t.Over(second)); err != nil {
		second.Close()
		return nil, err
	}
	return second, nil
}

// copied is the record of a copy; nil when nothing was sent.
func copied(s closure.Sent) *report.Copied {
	if s.By == "" {
		return nil
	}
	return &report.Copied{
		By: s.By, Why: s.Why, Paths: s.Paths, Missing: s.Missing, FromHere: s.FromHere, FromCaches: s.FromCaches,
		MissingBytes: s.MissingBytes, NarBytes: s.NarBytes, WireBytes: s.WireBytes, Tries: s.Tries,
		BuildHost: s.BuildHost, FromBuildHost: s.FromBuildHost, Patches: (*report.Patches)(s.Patches),
	}
}
