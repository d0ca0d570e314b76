package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has the rules for a NixOS system: which variant of it runs, whether the host reboots, and which generations go.

func (p *Plan) chooseVariant() verdict.Variant {
	wish := verdict.Wish{Base: p.ToBoot(), Offered: p.System.Offered(), Asked: p.Settings.Specialisation, Rollback: p.Rollback != nil}
	if wish.Offered == nil {
		wish.Offered = p.Host.SpecialisationsOfWanted(wish.Base)
	}
	if wish.Rollback { // the map describes a newer system
		wish.Asked = cmp.Or(p.Deploy.Specialisation, p.Rollbacks.Specialisation())
	}
	if p.Goal == GoalSecrets || !p.startsSystem() && wish.Asked == nil {
		return verdict.Variant{System: wish.Base}
	}
	return verdict.Choose(wish, p.Host)
}

func (p *Plan) variantNote() string {
	if p.startsSystem() {
		return p.Variant.Note
	}
	if name := cmp.Or(p.Variant.Name, p.Host.Specialisation); p.Goal.Boots() && name != "" {
		return fmt.Sprintf("the boot entry starts the base system, not the specialisation %q", name)
	}
	return ""
}

// toActivate is what the variant says about itself.
func (p *Plan) toActivate() host.System {
	if p.Variant.Name != "" {
		return p.System.Specialisations[p.Variant.Name]
	}
	return p.System
}

func compatibility(s host.System) verdict.Compatibility {
	return verdict.Compatibility{Interface: s.Interface, Inhibitors: s.Inhibitors}
}

// unswitchable says why the running host can't switch to the wanted system; empty if it can, as far as we know.
func (p *Plan) unswitchable() string {
	h, wanted := p.Host, compatibility(p.toActivate())
	if h.Running == p.ToRun() {
		return ""
	}
	if h.Running == "" { // switch-to-configuration reads the init interface there, and takes a missing one for another
		return "the host has no /run/current-system, without which it can't switch; a reboot makes that link again"
	}
	if p.Rollback != nil {
		wanted = verdict.Compatibility{Interface: h.ChosenInterface, Inhibitors: h.ChosenInhibitors}
	}
	return verdict.Refusal(verdict.Compatibility{Interface: h.Interface, Inhibitors: h.Inhibitors}, wanted, p.NoCheck)
}

// Unbooted are the parts of the wanted system that only a reboot brings. If we have not read that system, as in a
// rollback, the host has compared it.
func (p *Plan) Unbooted() []string {
	if p.System.Boot.Kernel == "" {
		return p.Host.NeedsReboot
	}
	return p.Host.Unbooted(p.System.Boot)
}

// startedByBoot reports whether the host was booted into the wanted system or a specialisation of it, and needs no
// further boot to run the right one of these.
func (p *Plan) startedByBoot() bool {
	h := p.Host
	is := func(system string) bool { return system == p.ToBoot() || h.BaseOf(system) == p.ToBoot() }
	runsWell := h.Running == p.ToRun() && !verdict.Unproven(h)
	switchSuffices := p.Goal.Activates() && p.unswitchable() == ""
	return is(h.Booted) && is(h.Running) && (runsWell || switchSuffices)
}

// OnDeployer reports whether the host is the machine that we run on, with or without SSH. A run never reboots that one.
func (p *Plan) OnDeployer() bool { return p.Here || p.Host.IsDeployer }

func (p *Plan) rebootReason() boot.Reboot {
	switch {
	case p.RebootMode == nodemap.RebootNever:
	case p.OnDeployer() && p.Deploy.Reboot == nil: // the map's wish would fail each deploy
	case p.startedByBoot():
		// The map alone must not turn a --force for secrets into a reboot.
		if p.Force && p.Deploy.RebootWhen() == nodemap.RebootAlways {
			return boot.Reboot{Cause: boot.Forced}
		}
	case p.unswitchable() != "":
		return boot.Reboot{Cause: boot.CannotSwitch, Obstacle: p.unswitchable()}
	case len(p.Unbooted()) > 0:
		return boot.Reboot{Cause: boot.NewParts, Parts: p.Unbooted()}
	case p.RebootMode == nodemap.RebootAlways:
		return boot.Reboot{Cause: boot.NotBootedYet}
	}
	return boot.Reboot{}
}

// activates also does so before a reboot that is merely needed, if it can: a host goes back by itself from an activation
// that locks us out, but not from a boot.
func (p *Plan) activates() bool {
	switch {
	case !p.Goal.Activates() || !p.Reboot.IsDue():
		return p.Goal.Activates()
	case p.RebootMode == nodemap.RebootNeeded:
		return p.unswitchable() == ""
	}
	return p.ActivateFirst
}

// RebootAdvice names the parts of a host's running system that wait for a reboot; empty if none do, or if one follows.
func (p *Plan) RebootAdvice(h host.Host) string {
	if len(h.NeedsReboot) == 0 || p.Reboot.IsDue() {
		return ""
	}
	note := "reboot advised: the new " + strings.Join(h.NeedsReboot, ", ") + " will not run until then"
	switch {
	case p.OnDeployer():
	case p.UnderOpenTofu:
		note += "; add --reboot=needed to the module's flags, and run tofu apply -replace='ADDRESS' with the address that begins this line"
	default:
		note += " (--reboot=needed)"
	}
	return note
}

// SwitchLimit is how long an activation may run; 0 means no limit. A machine has none, because
// a person can look at it. A container has one, because its manager may stop it half-way otherwise.
func (p *Plan) SwitchLimit() time.Duration {
	if limit := p.Settings.SwitchLimit(); limit != 0 || p.Host.Container == "" {
		return limit
	}
	return ContainerSwitchLimit
}

// OldSystem is what the host returns to if a step fails: the system that ran before this run or, if an
// earlier run has activated the wanted one, what ran before that, or else what the host still boots. It is empty if there is none.
func (p *Plan) OldSystem() string {
	switch {
	case p.Host.Running != p.ToRun():
		return p.Host.Running
	case verdict.Unproven(p.Host) && p.Host.Unproven.Before != "" && p.Host.Unproven.Before != p.ToRun() && p.Host.Profile != p.ToBoot():
		return p.Host.Unproven.Before // the profile may have one that has never run
	case p.Host.Profile != p.ToBoot():
		return p.Host.Profile
	}
	return ""
}

// tidies reports whether a good deploy ends by removing old generations.
func (j *Job) tidies() bool {
	return j.Settings.KeptNewest() > 0 && j.Policy.DeletesGenerations && j.Goal.Boots()
}

// keepDaysNote says that a deploy doesn't act on keepDays alone.
func (p *Plan) keepDaysNote() string {
	daysAlone := p.Settings.KeptDays() > 0 && p.Settings.Keep == nil
	if !daysAlone || !p.SystemDue || !p.Goal.Boots() || !p.Policy.DeletesGenerations {
		return ""
	}
	return "keepDays alone deletes no generations in a deploy; set keepGenerations too, or run deploy-ssh gc"
}

// retention is what the settings keep.
func (p *Plan) retention() verdict.Retention {
	keep := verdict.Retention{Newest: p.Settings.KeptNewest()}
	if days := p.Settings.KeptDays(); days > 0 {
		keep.Since = p.At.AddDate(0, 0, -days)
	}
	return keep
}

// Surplus are the generations that go if the deploy ends well in this one. The new system must have run by then.
// Only the flag touches a host that is as wanted, so that the same map gives `unchanged` the second time. With a plan
// file, only those go that it names.
func (p *Plan) Surplus(present int) []int {
	if !p.tidies() || !p.startsSystem() || p.Work == steps.Nothing && p.Deploy.Keep == nil {
		return nil
	}
	return slices.DeleteFunc(verdict.Surplus(p.retention(), p.Host, p.ToBoot(), present), func(number int) bool {
		return p.Planned != nil && !slices.Contains(p.Planned[p.Node.Name].RemovedGenerations, number)
	})
}
