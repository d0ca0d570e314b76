package fleet

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file decides whether a deploy reboots its host, from the probe and the wanted system alone. Neither changes
// once the deploy has begun to change the host's system, so the answer holds from then on.

// RebootMode says when a run with this goal and these flags reboots the node's host.
//
// The map's value counts for a whole deploy only: whoever asks for just a boot entry expects no reboot.
func RebootMode(goal Goal, flags nodemap.Deploy, node nodemap.Node) nodemap.Reboot {
	switch {
	case goal == GoalSwitch:
		return flags.Over(node.Deploy).RebootWhen()
	case goal == GoalBoot && flags.RebootWhen() == nodemap.RebootAlways:
		return nodemap.RebootAlways
	}
	return nodemap.RebootNever
}

func (f *Fleet) rebootMode(node nodemap.Node) nodemap.Reboot {
	if id := f.Identities[node.Name]; id != nil && id.Here != nil {
		node.Deploy.Reboot = nil // we never reboot this machine, so the map's wish would fail each deploy
	}
	return RebootMode(f.Goal, f.Deploy, node)
}

// mayReboot, mayActivate and makesRun are known before the probe. The last one reports whether the host should run
// the wanted system in the end, by one way or the other.
func (d *deployment) mayReboot() bool   { return d.fleet.rebootMode(d.node) != nodemap.RebootNever }
func (d *deployment) mayActivate() bool { return d.fleet.Goal.activates() }
func (d *deployment) makesRun() bool    { return d.mayActivate() || d.mayReboot() }

// reboots reports whether the deploy reboots the host after its boot entry is made, and staysUp whether it doesn't.
func (d *deployment) reboots() bool { return d.rebootReason() != "" }
func (d *deployment) staysUp() bool { return !d.reboots() }

// rebootReason says why the deploy reboots the host; empty if it doesn't.
func (d *deployment) rebootReason() string {
	mode := d.fleet.rebootMode(d.node)
	switch {
	case mode == nodemap.RebootNever:
		return ""
	case d.startedByBoot():
		// The map alone must not turn a --force for secrets into a reboot.
		if d.fleet.Force && d.fleet.Deploy.RebootWhen() == nodemap.RebootAlways {
			return "--force was given"
		}
		return ""
	case d.refusal() != "":
		return d.refusal()
	case len(d.unbooted()) > 0:
		return "new " + strings.Join(d.unbooted(), ", ")
	case mode == nodemap.RebootAlways:
		return "the host has not booted this system yet"
	}
	return ""
}

// activates reports whether the deploy activates the system on the running host. Before a reboot that is merely needed
// it does so if it can: a host goes back by itself from an activation that locks us out, but not from a boot.
func (d *deployment) activates() bool {
	switch {
	case !d.mayActivate() || d.staysUp():
		return d.mayActivate()
	case d.fleet.rebootMode(d.node) == nodemap.RebootNeeded:
		return d.refusal() == ""
	}
	return d.fleet.ActivateFirst
}

// refusal says why the running host can't switch to the wanted system; empty if it can, as far as we know.
func (d *deployment) refusal() string {
	if d.host.Running == d.toRun() {
		return ""
	}
	wanted := verdict.Compatibility{Interface: d.toActivate().Interface, Inhibitors: d.toActivate().Inhibitors}
	if d.fleet.Rollback != nil {
		wanted = verdict.Compatibility{Interface: d.host.ChosenInterface, Inhibitors: d.host.ChosenInhibitors}
	}
	return verdict.Refusal(verdict.Compatibility{Interface: d.host.Interface, Inhibitors: d.host.Inhibitors}, wanted, d.fleet.NoCheck)
}

// unbooted are the parts of the wanted system that only a reboot brings. If we have not read that system, as in a
// rollback, the host has compared it.
func (d *deployment) unbooted() []string {
	if d.wanted.Boot.Kernel == "" {
		return d.host.NeedsReboot
	}
	return d.host.Unbooted(d.wanted.Boot)
}

// planReboot adds to the plan of a node that would change why its host reboots, and the steps meanwhile.
func (d *deployment) planReboot(p *report.Planned) {
	switch p.Reboot = d.rebootReason(); {
	case p.Reboot != "":
		p.DuringReboot = d.foreseenDuringReboot()
	case d.mayReboot() && !p.Built && d.host.Running != d.toRun():
		p.Warnings = append(p.Warnings, "the host may reboot: only the built system shows whether it must")
	}
}
