package job

import (
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
)

// Moves are the changes of what the host runs and boots.
func (p *Plan) Moves() (all []upgrades.Move) {
	h := p.Host
	if !p.SystemDue || h.Running == "" {
		return nil
	}
	if p.MakesRun() && h.Running != p.ToRun() {
		all = append(all, upgrades.Move{From: h.Running, To: p.ToRun()})
	}
	if !p.Goal.Boots() {
		return all
	}
	base := h.BaseOf(h.Running)
	if base != p.ToBoot() && (len(all) == 0 || p.ToRun() != p.ToBoot()) {
		all = append(all, upgrades.Move{From: base, To: p.ToBoot()})
	}
	// The new system may share a fault with the running one, which has never been the default.
	if h.Profile != "" && h.Profile != base && h.Profile != p.ToBoot() {
		all = append(all, upgrades.Move{From: h.Profile, To: p.ToBoot(), OnlyBoots: true})
	}
	if p.Reboot.IsDue() && h.Booted != "" && !p.OnDeployer() {
		all = append(all, upgrades.Move{From: h.Booted, To: p.ToBoot(), Erases: true})
	}
	return all
}
