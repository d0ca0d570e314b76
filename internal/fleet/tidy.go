package fleet

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// tidies reports whether a good deploy ends by removing old generations.
func (d *deployment) tidies() bool {
	return d.settings().KeptNewest() > 0 && d.fleet.Rollback == nil && d.boots()
}

// surplus are the generations that go if the deploy ends well in this one. The new system must have run by then.
// Only the flag touches a host that is as wanted, so that the same map gives `unchanged` the second time. With a plan
// file, only those go that it names.
func (d *deployment) surplus(present int) []int {
	if !d.tidies() || !d.startsSystem() || d.work() == steps.Nothing && d.fleet.Deploy.Keep == nil {
		return nil
	}
	keep := verdict.Retention{Newest: d.settings().KeptNewest()}
	if days := d.settings().KeptDays(); days > 0 {
		keep.Since = d.triedAt.AddDate(0, 0, -days)
	}
	return slices.DeleteFunc(verdict.Surplus(keep, d.host, present), func(number int) bool {
		return d.fleet.Planned != nil && !slices.Contains(d.fleet.Planned[d.node.Name].RemovedGenerations, number)
	})
}

// lastSeen is the host after the last write, or else as probed.
func (d *deployment) lastSeen() host.Host { return *cmp.Or(d.placing.restored, d.after, &d.host) }

func (d *deployment) tidyDue() bool { return len(d.surplus(d.lastSeen().Generation)) > 0 }

// tidy removes old generations and their boot entries. It ends a deploy only if the boot entry has suffered, or
// if nobody saw the end of the boot loader's run.
func (d *deployment) tidy(ctx context.Context) outcome {
	before, wanted := d.lastSeen(), d.node.Toplevel.String()
	surplus := d.surplus(before.Generation)
	switch {
	case ctx.Err() != nil:
		return outcome{notes: untidied("the run was interrupted")}
	case d.fleet.AcceptDegraded:
		return outcome{notes: untidied("--accept-degraded doesn't prove that the new system works")}
	case !d.accomplished().Verdict.Good():
		return outcome{}
	}
	r := d.runOf(activate.Boot)
	r.ID, r.BootID, r.Running = activate.NewID(time.Now()), before.BootID, before.Running
	r.Surplus, r.InstallBootloader, r.Deadline = surplus, false, d.fleet.Limits.Finalize
	o, err := d.supervise(ctx, report.Tidy, r, nil)
	decision := verdict.Finalization(wanted, before, o.ProfileError, o.Switch, o.Host, o.Seen)
	explainUnknown(ctx, &decision, err)
	if boots, _ := o.Host.Boots(wanted); !o.Seen || !boots && decision.Verdict == verdict.Unfinalized && !o.Switch.LockHeld {
		decision.Log = logOf(r, o)
		return outcome{notes: []string{"the deploy had gone well until the boot loader ran again to remove old generations"}, end: &decision}
	}
	d.after = &before // the deploy stands, whatever others have done since
	now, err := d.read(ctx, reading(probe.ObserveAll(wanted)))
	if err != nil {
		d.maintained = d.maintained || decision.Verdict == verdict.Switched
		return outcome{notes: []string{"old generations may be left: " + err.Error()}}
	}
	var left []int
	for _, number := range surplus {
		if slices.ContainsFunc(now.Generations, func(g host.Generation) bool { return g.Number == number }) {
			left = append(left, number)
		} else {
			d.removed = append(d.removed, number)
		}
	}
	var s outcome
	if len(d.removed) > 0 {
		d.maintained = true
		s.notes = []string{"removed " + report.Generations(d.removed) + "; collected no garbage"}
	}
	if len(left) > 0 {
		s.notes = append(s.notes, "could not remove "+report.Generations(left)+prefixed(": ", decision.Reason))
	}
	if late := verdict.Late(before.FailedUnits, now, d.node.Ignores); len(late) > 0 {
		s.notes = append(s.notes, "failed after the boot entry was made: "+strings.Join(late, ", "))
	}
	if now.BootID != before.BootID {
		d.after, s.notes = &now, append(s.notes, rebootedLate)
	}
	return s
}

func untidied(why string) []string { return []string{"removed no old generations: " + why} }
