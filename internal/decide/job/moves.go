package job

// Move is a change from one system to another that may have dangers.
type Move struct {
	From, To string
	// OnlyBoots is set if From is the boot default but doesn't run, so that only the next boot is in question.
	OnlyBoots bool
	// Erases is set for our reboot, of which only the loss of each tmpfs is in question. From is then the booted system.
	Erases bool
}

// Moves are the changes of what the host runs and boots.
func (p *Plan) Moves() (all []Move) {
	h := p.Host
	if !p.SystemDue || h.Running == "" {
		return nil
	}
	if p.MakesRun() && h.Running != p.ToRun() {
		all = append(all, Move{From: h.Running, To: p.ToRun()})
	}
	if !p.Goal.Boots() {
		return all
	}
	base := h.BaseOf(h.Running)
	if base != p.ToBoot() && (len(all) == 0 || p.ToRun() != p.ToBoot()) {
		all = append(all, Move{From: base, To: p.ToBoot()})
	}
	// The new system may share a fault with the running one, which has never been the default.
	if h.Profile != "" && h.Profile != base && h.Profile != p.ToBoot() {
		all = append(all, Move{From: h.Profile, To: p.ToBoot(), OnlyBoots: true})
	}
	if p.Reboot.IsDue() && h.Booted != "" && !p.OnDeployer() {
		all = append(all, Move{From: h.Booted, To: p.ToBoot(), Erases: true})
	}
	return all
}
