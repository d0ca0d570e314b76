package fleet

import (
	"context"
	"errors"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// buildsOnHost reports whether the host builds its system itself.
func (d *deployment) buildsOnHost() bool {
	return d.fleet.BuildThere != nil && d.fleet.Rollback == nil && d.node.BuildsOnHost(d.fleet.Deploy)
}

// sent is the path whose closure is copied.
func (d *deployment) sent() string {
	if d.buildsOnHost() {
		return d.node.DrvPath.String()
	}
	return d.node.Toplevel.String()
}

// buildOnHost builds the system on the host, and reads there what the deployer otherwise reads in
// its own store.
func (d *deployment) buildOnHost(ctx context.Context) outcome {
	detail := "the system is already on the host"
	if d.copies() {
		lines := d.lines(report.Build, true)
		defer lines.Flush()
		began := time.Now()
		var system nodemap.Need
		if !d.host.Valid {
			system = d.node.SystemNeed()
		}
		if err := d.fleet.BuildThere.Run(ctx, sameHost{&d.access}, system, d.stepNeeds(), lines, func(text string) { d.meter(report.Build, text) }); err != nil {
			return d.buildFailure(ctx, err)
		}
		detail = "built on the host in " + time.Since(began).Round(time.Second/10).String()
	}
	var system closure.System
	err := d.retry(ctx, func() (err error) {
		system, err = closure.InspectThere(ctx, d.remote, d.node.Toplevel.String())
		return err
	})
	var way *remote.Error
	var other *otherMachineError
	if errors.As(err, &way) || errors.As(err, &other) {
		return d.buildFailure(ctx, err)
	} else if err != nil {
		return end(verdict.Refused, err.Error())
	}
	d.wanted = system
	if s := d.incompatible(); s.end != nil {
		return s
	}
	return outcome{detail: detail, notes: d.renamingNote()}
}

// buildFailure judges an error of a build on the host. Nothing was activated there.
func (d *deployment) buildFailure(ctx context.Context, err error) outcome {
	var lost *remote.Error
	var other *otherMachineError
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return end(verdict.NotStarted, "interrupted during the build on the host, which was not changed")
	case errors.As(err, &other):
		return end(verdict.WrongHost, err.Error())
	case errors.As(err, &lost):
		return end(verdict.CopyFailed, "the connection was lost during the build on the host: "+err.Error())
	}
	return end(verdict.BuildFailed, err.Error())
}
