package status

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/stranded"
)

// This file has what the next boot and a rollback would do to a host.

// UntriedBoot is the move to the default system, if that has not booted yet and so should be searched for dangers.
func (r Readings) UntriedBoot() (move upgrades.Move, due bool) {
	h := r.Plan.Host
	move = upgrades.Move{From: h.Booted, To: h.NextBoot(), OnlyBoots: true}
	isUntried := move.From != "" && move.To != "" && move.From != move.To && h.BaseOf(move.From) != move.To
	return move, isUntried && r.compared().Condition != report.Deploying
}

func (r Readings) findBootDangers(s *report.Status) {
	if r.Boot.Failure != "" {
		s.Notes = append(s.Notes, "could not check the next boot for dangers: "+r.Boot.Failure)
	}
	for _, d := range r.Boot.Dangers {
		switch text := d.Text + " [" + d.Name + "]"; {
		case r.Plan.Settings.Accepts(d.Name, d.Subject):
			s.Find(report.Fine, "accepted danger: "+text)
		case d.StopsBoot():
			s.Find(report.Broken, "don't reboot: "+text)
		default:
			s.Find(report.Fine, "danger: "+text)
		}
	}
}

func (r Readings) mayNotBoot() bool {
	return slices.ContainsFunc(r.Boot.Dangers, func(d danger.Danger) bool { return d.StopsBoot() && !r.Plan.Settings.Accepts(d.Name, d.Subject) })
}

// Returns are the moves to an earlier system that should be searched for downgrades: those of a reboot, of the rollback for
// a broken host, and of the last rollback.
func (r Readings) Returns() upgrades.Returns {
	h, a := r.Plan.Host, r.Plan.Assessment
	condition := r.compared().Condition
	if condition == report.Deploying {
		return upgrades.Returns{}
	}
	returns := upgrades.ReturnsOf(a, h.BaseOf(a.Runs))
	if condition != report.Broken {
		returns.ByRollback = nil
	}
	if len(a.Downgraded) == 0 && h.Unproven != nil && h.Running == h.Unproven.Before { // the deployer was gone when the timer rolled back
		returns.Made = upgrades.MovesTo(h.Running, h.Unproven.Systems...)
	} else if len(a.Downgraded) == 0 && len(a.Failed) > 0 && h.BaseOf(h.Running) == h.Profile { // and the host has rebooted since
		returns.Made = upgrades.MovesTo(h.BaseOf(h.Running), stranded.Left(h)...)
	}
	return returns
}

// downgradesByReboot are the services that a reboot would downgrade.
func (r Readings) downgradesByReboot() []upgrade.Upgrade {
	if !r.Plan.Assessment.RebootHelps {
		return r.Downgrades.ByReboot
	}
	// The default is a later system, so only the order of versions can show a downgrade.
	return slices.DeleteFunc(slices.Clone(r.Downgrades.ByReboot), func(u upgrade.Upgrade) bool { return !u.Downgrade })
}

func (r Readings) findDowngrades(s *report.Status) {
	found := r.Downgrades
	s.Notes = append(s.Notes, upgrades.Downgraded(r.Plan.Assessment)...)
	if len(found.Made) > 0 {
		what := "the rollback of the last deploy"
		if h := r.Plan.Host; h.Unproven == nil && len(stranded.Left(h)) > 0 {
			what = "returning to this system"
		}
		s.Notes = append(s.Notes, what+" has "+upgrade.Downgrading("d", found.Made)+upgrades.DataStays)
	}
	s.Notes = append(s.Notes, upgrades.Downgrades{ByRollback: found.ByRollback, Failure: found.Failure}.Lines().Whole()...)
	if byReboot := r.downgradesByReboot(); len(byReboot) > 0 {
		s.Find(report.Fine, "a reboot would "+upgrade.Downgrading("", byReboot))
	}
}
