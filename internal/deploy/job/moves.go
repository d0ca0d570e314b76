package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Move is a change from one system to another that may have dangers.
type Move struct {
	From, To string
	// OnlyBoots is set if From is the boot default but doesn't run, so that only the next boot is in question.
	OnlyBoots bool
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
	return all
}

// ActsBeforeActivation reports whether a step in `before` may change something.
func (p *Plan) ActsBeforeActivation() bool {
	return slices.ContainsFunc(p.Foreseen(), func(foreseen steps.Planned) bool {
		step, _ := p.Step(foreseen.Name)
		mayRun := foreseen.State == steps.Runs || foreseen.State == steps.Later
		return foreseen.Part == steps.Before && mayRun && step.Acts() && step.Get == nil
	})
}

// MayBeOutdated reports whether an older nixpkgs than that of one of the host's systems can be the sign of an outdated checkout.
func (p *Plan) MayBeOutdated(system string) bool {
	planned := p.Planned[p.Node.Name]
	isOlder := func(d danger.Danger) bool { return d.Name == danger.OlderNixpkgs }
	passedPlan := planned.Built && !slices.ContainsFunc(planned.Dangers, isOlder) // perhaps thanks to a checkout that isn't here
	if passedPlan || p.Source == nil || p.Source.Revisions[p.Node.Name] == nil {
		return false
	}
	i := slices.IndexFunc(p.Host.Origins, func(o host.Origin) bool {
		return p.Host.BaseOf(o.System) == p.Host.BaseOf(system) && (o.Deployed != nil || o.Foreign != nil)
	})
	if i < 0 {
		return p.Host.Generation > 1 // a fresh image has only its first generation
	}
	return !verdict.Succeeds(p.replacement(p.Host.Origins[i]))
}
