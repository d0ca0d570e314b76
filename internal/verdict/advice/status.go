package advice

import (
	"cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Broken describes a host that status has found broken: its assessment, and what the comparison with the flake has added.
type Broken struct {
	verdict.Assessment
	// HasFix says that the flake has another system or other secrets than those that fail.
	HasFix bool
	// WantsBadSystem says that the flake still has a system that has failed here, or that was rolled back.
	WantsBadSystem bool
	// Unfinished says that a deploy would change the host, or finish an earlier one.
	Unfinished bool
	// CheckFails says that a health check fails, and LacksSecrets that some of the node's secrets are missing.
	CheckFails, LacksSecrets bool
	// MayNotBoot says that the default system has a danger for the boot.
	MayNotBoot bool
}

// FixTheFlake is for a host that differs from the flake for a good reason.
const FixTheFlake = "Your flake still has the system that the host has rolled back from. Fix or revert that change before you deploy."

// MindTheData follows advice that offers a rollback which downgrades a service.
const MindTheData = "A rollback starts an older version on newer data, so have a backup ready."

// ForBroken returns the next steps for a broken host. c says how to reach it.
func ForBroken(c Case, b Broken) Advice {
	c.Units, c.Sockets = b.BrokenUnits(), b.Damage.Deaf
	c.Call = c.Call.only(statusFlags...)
	c.Call.Verb, c.Call.Caller = "apply", ""
	c.Call.Repeats, c.Call.Retries = c.Call.Reaches && !c.Call.NoMap, false
	c.retryPurpose = "deploy"
	if b.Rollback.System != "" {
		c.Offer(b.Rollback)
	} else if b.MayNotBoot && b.History != nil && b.History.Rollback.Rule == verdict.KeepsRunning {
		c.Offer(verdict.Rollback{Destination: b.History.Rollback})
	}

	r := b.remedy(c)
	a := Advice{Next: r.next}
	if len(c.Units) > 0 {
		a.add(c, journal, restartDeaf)
	}
	a.add(c, r.commands...)
	if b.HasFix {
		a.add(c, again)
	}
	if len(a.Commands) == 0 {
		a.add(c, logs("-b", "-p", "warning"))
	}
	return a
}

// remedy is the table of next steps. The first row that fits the host counts.
func (b Broken) remedy(c Case) row {
	const ifItHasPassed = " If the cause was on the host and is gone, deploy again."
	switch fails := b.StillFails || b.CheckFails; {
	case b.MayNotBoot:
		return row{next: "Replace the default system before the next reboot.", commands: []command{goBack}}
	case b.LacksSecrets && b.Unfinished && !b.StillFails:
		return row{next: "Upload the missing secrets, or deploy.", commands: []command{placeSecrets, goBack, again}}
	case b.LacksSecrets:
		return row{next: "Upload the missing secrets.", commands: []command{placeSecrets, goBack}}
	case b.EntryFailed && b.Rollback.Rule == verdict.Finishes:
		return row{next: "Fix what stopped the boot loader, then finish the rollback.", commands: []command{log, goBack}}
	case b.EntryFailed && c.Cause.Kind != 0:
		return byCause[c.Cause.Kind]
	case b.EntryFailed:
		return row{next: "Fix what stopped the boot loader, then deploy to make the boot entry.", commands: []command{log, again}}
	case fails && c.Left:
		return row{next: "Roll back, or deploy a fix." + ifItHasPassed, commands: []command{journal, goBack}}
	case b.StillFails:
		return row{next: "Deploy a fix." + ifItHasPassed, commands: []command{journal, generations}}
	case b.Rollback.Rule == verdict.Finishes:
		return row{next: "Finish the rollback.", commands: []command{goBack}}
	case b.WantsBadSystem && !c.Left && len(b.Failed) == 0:
		return row{next: FixTheFlake}
	case len(b.Failed) > 0 && !c.Left && b.Unfinished:
		return row{next: "Fix the cause, then start the failed units again, or deploy.", commands: []command{startFailed, again}}
	case len(b.Failed) > 0 && !c.Left:
		return row{next: "Fix the cause, then start the failed units again.", commands: []command{startFailed}}
	case b.CheckFails:
		return row{next: "Repair what the check tests, or deploy a fix."}
	case b.Unfinished && c.Left:
		return row{next: "The last deploy has stopped before its end. Deploy again to finish it, or roll back.", commands: []command{journal, goBack, again}}
	case b.Unfinished:
		return row{commands: []command{journal, again}}
	case c.Left:
		return row{next: "Roll back, or deploy a fix." + ifItHasPassed, commands: []command{goBack}}
	}
	return row{}
}

func startFailed(c Case) report.Command { return cmp.Or(Start(c, c.Units)...) }
