package job

// Move is a change from one system to another that may have dangers.
type Move struct {
	From, To string
	// OnlyBoots is set if the host already runs the new system, so that only the next boot is in question.
	OnlyBoots bool
}

// Moves are the changes of what the host runs and boots.
func (p *Plan) Moves() (all []Move) {
	h := p.Host
	if !p.SystemDue || h.Running == "" || (!p.Goal.Activates() && !p.Goal.Boots()) {
		return nil
	}
	if p.MakesRun() && h.Running != p.ToRun() {
		all = append(all, Move{From: h.Running, To: p.ToRun()})
	}
	switch base := h.BaseOf(h.Running); {
	case !p.Goal.Boots() || (len(all) > 0 && p.ToRun() == p.ToBoot()):
	case base != p.ToBoot():
		all = append(all, Move{From: base, To: p.ToBoot()})
	case h.Profile != "" && h.Profile != p.ToBoot():
		all = append(all, Move{From: h.Profile, To: p.ToBoot(), OnlyBoots: true})
	}
	return all
}
