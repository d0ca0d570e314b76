package job

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/generations"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file gathers the input of package generations, which has the rules.

// decideCleanup needs to know whether the host and its system are up to date.
func (p *Plan) decideCleanup() generations.Cleanup {
	h := p.Host
	newSystem := p.ToBoot()
	return generations.Decide(generations.Input{
		Settings:     retentionSettings(p.Settings, p.Deploy, p.At),
		MayDelete:    p.Policy.DeletesGenerations,
		GoalBoots:    p.Goal.Boots(),
		StartsSystem: p.startsSystem(),
		SystemDue:    p.SystemDue,
		IsUpToDate:   p.IsUpToDate,
		HasPlan:      p.Planned != nil,
		Planned:      p.Planned[p.Node.Name].RemovedGenerations,
		Surplus:      func(keep verdict.Retention, final int) []int { return verdict.Surplus(keep, h, newSystem, final) },
	})
}

// Collection decides what the verb gc does on the host of a visit.
func (p *Plan) Collection() generations.Collection {
	h := p.Host
	in := generations.GCInput{
		Host: generations.Host{
			Generations:        h.Generations,
			Current:            h.Generation,
			Profile:            h.Profile,
			BootEntry:          h.BootEntry,
			NextBoot:           h.NextBoot(),
			IsContainer:        h.Container != "",
			HasUnfinishedTrial: h.Trial.Left,
			BootsOnce:          h.BootsOnce,
			SkipsDefault:       h.SpentEntry != "",
			Layout:             h.BootLayout,
		},
		Settings:       retentionSettings(p.Settings, p.Deploy, p.At),
		SwitchUnderWay: verdict.UnderWay(h),
		NoSystem:       p.Node.NoSystem,
		Surplus:        func(keep verdict.Retention) []int { return surplusNow(keep, h) },
	}
	in.Host.Bases.Running = h.BaseOf(h.Running)
	in.Host.Bases.Booted = h.BaseOf(h.Booted)
	in.Host.Bases.BootEntry = h.BaseOf(h.BootEntry)
	if !p.Orphaned {
		in.Lock = h.Hold
	}
	return generations.DecideGC(in)
}

func retentionSettings(settings, flags nodemap.Deploy, now time.Time) generations.Settings {
	return generations.Settings{
		Newest:       settings.KeptNewest(),
		HasNewest:    settings.Keep != nil,
		Days:         settings.KeptDays(),
		Now:          now,
		NewestByFlag: flags.Keep != nil,
		DaysByFlag:   flags.KeepDays != nil,
	}
}

// surplusNow are the generations that the retention doesn't keep, and that the host as it is doesn't need.
func surplusNow(keep verdict.Retention, h host.Host) []int {
	return verdict.Surplus(keep, h, h.BaseOf(h.Running), h.Generation)
}

// oldGenerations returns those that gc could delete, and all but the current one.
func oldGenerations(h host.Host) (deletable, all []int) {
	if len(h.Generations) == 0 { // an ordinary deploy reads no history, so we assume that a rollback goes by the numbers
		h.Changes = nil
		for _, g := range h.BootLayout.Generations {
			if g.Profile == "system" {
				h.Generations = append(h.Generations, host.Generation{Number: g.Number, System: g.System})
			}
		}
	}
	return surplusNow(verdict.Retention{Newest: 1}, h), generations.Old(h.Generations, h.Generation)
}
