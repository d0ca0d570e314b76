package upgrades

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Warnings are what the operator should hear before the activation.
func (p Plan) Warnings() message.Notes {
	if p.in.Direction != FromMap {
		return p.rollbackWarnings()
	}
	downgrades := lists.Filter(p.in.Comparison.Brought, func(u upgrade.Upgrade) bool { return u.Before != "" && u.Downgrade })
	return Downgrades{Made: downgrades}.Lines().Add(p.BackupWarnings()...)
}

func (p Plan) rollbackWarnings() message.Notes {
	if failure := p.in.Comparison.Failure; failure != nil {
		return message.Notes{message.Of(message.Quoting("could not check what this downgrades", failure.Error()))}
	}
	downgrades, upgrades := p.RollbackChanges()
	warnings := Downgrades{Made: downgrades}.Lines()
	if len(upgrades) > 0 {
		warnings = warnings.Add("this upgrades " + upgrade.List(upgrades))
	}
	return warnings
}

// Describe fills in the record of the verb plan. alwaysRollBack names the node and the steps whose failure would undo an upgrade.
func (p Plan) Describe(out *report.Planned, alwaysRollBack []string) {
	if p.in.Direction != FromMap {
		out.Warnings = append(out.Warnings, p.rollbackWarnings()...)
		return
	}
	c := p.in.Comparison
	if c.Failure != nil {
		out.Warnings = append(out.Warnings, message.Of(message.Quoting("could not check for upgrades", c.Failure.Error())))
	}
	out.Upgrades = c.Upgrades
	out.RunsAlready = slices.DeleteFunc(slices.Clone(c.Upgrades), func(u upgrade.Upgrade) bool {
		return slices.ContainsFunc(c.Brought, func(brought upgrade.Upgrade) bool { return brought.Service == u.Service })
	})

	var undone []upgrade.Upgrade
	for _, u := range c.Brought {
		if u.Before != "" && !u.Downgrade {
			undone = append(undone, u.Reversed())
		}
	}
	if len(undone) == 0 {
		return
	}
	for _, who := range alwaysRollBack {
		out.Alerts = append(out.Alerts, fmt.Sprintf("%s has autoRollback = true, so a failure would %s; %q prevents that", who, upgrade.Downgrading("", undone), nodemap.UnlessUpgraded))
	}
}

// BackupWarnings point out the backups that won't run although their author probably expects that.
func (p Plan) BackupWarnings() (all []string) {
	services := p.in.Comparison.Services
	matchesNone := func(glob string) bool {
		return glob != nodemap.AnyService && !slices.ContainsFunc(services, func(name string) bool { return nodemap.MatchService(glob, name) })
	}
	for _, step := range p.in.Before {
		if unmatched := lists.Filter(step.OnUpgrade, matchesNone); len(unmatched) > 0 && p.in.HasBackups && services != nil {
			all = append(all, fmt.Sprintf("onUpgrade of the step %q matches no service: %s", step.Name, strings.Join(unmatched, ", ")))
		}
		if step.IsBackup() && p.in.TakesBackups && p.in.OnlyMakesBootEntry {
			all = append(all, fmt.Sprintf("the step %q doesn't run for a boot entry alone; to make that backup, reboot with apply --reboot", step.Name))
		}
	}
	return all
}
