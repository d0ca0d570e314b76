package job

import (
	"cmp"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has the rules for a NixOS system: which variant of it runs, and what the host returns to.

func (p *Plan) chooseVariant() verdict.Variant {
	wish := verdict.Wish{Base: p.ToBoot(), Offered: p.System.Offered(), Asked: p.Settings.Specialisation, Rollback: p.Rollback != nil}
	if wish.Offered == nil {
		wish.Offered = p.Host.SpecialisationsOfWanted(wish.Base)
	}
	if wish.Rollback { // the map describes a newer system
		wish.Asked = p.Deploy.Specialisation
	}
	if p.Destination.System != "" {
		wish.Asked = cmp.Or(wish.Asked, p.Rollbacks.Specialisation())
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

// OnDeployer reports whether the host is the machine that we run on, with or without SSH. A run never reboots that one.
func (p *Plan) OnDeployer() bool { return p.Here || p.Host.IsDeployer }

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
