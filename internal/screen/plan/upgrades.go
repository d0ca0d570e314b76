package plan

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// upgrades shows the routine updates of services that keep data. Major versions and downgrades get an alert instead.
func (p *page) upgrades(n report.Planned) {
	if routine := slices.DeleteFunc(slices.Clone(n.Upgrades), func(u upgrade.Upgrade) bool { return u.Major || u.Downgrade }); len(routine) > 0 {
		p.line("upgrades", "%s", upgrade.List(routine))
	}
}

func upgradeAlerts(n report.Planned) (all []string) {
	for _, u := range n.Upgrades {
		switch {
		case u.Downgrade:
			all = append(all, "would "+upgrade.Downgrading("", []upgrade.Upgrade{u})+", and the older program may not read its data")
		case u.Major && slices.Contains(n.RunsAlready, u):
			all = append(all, u.String()+" is another major version, which an earlier deploy has already started")
		case u.Major:
			all = append(all, u.String()+" is another major version; back up its data first")
		}
	}
	return all
}

// noRollback explains a plan in which a failed activation or unit may leave the host on the new system.
func (p *page) noRollback(n report.Planned) {
	switch {
	case n.OnlyDowngrades:
		p.line("rollback", "only if a service fails with its earlier program")
	case n.KeepsUpgrade && len(n.RunsAlready) > 0:
		p.line("rollback", "none if a unit fails, because an earlier deploy may have migrated data")
	case n.KeepsUpgrade && len(n.Upgrades) > 0:
		p.line("rollback", "none if a unit fails, because a new version may migrate data (unless only timers start it, and it hasn't run yet)")
	case n.KeepsUpgrade:
		p.line("rollback", "only if the deploy finds no upgrade of a service with data")
	case len(n.Upgrades) > 0:
		p.line("rollback", "none if a unit fails")
	}
}
