package deploy

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Generations asks the host for the generations of its profiles. Call the returned function when all hosts have answered.
func (w Visit) Generations(ctx context.Context) func() report.Profiles {
	return w.generations(ctx, func() {})
}

// generations calls askMore after the probe, while the connection is open.
func (w Visit) generations(ctx context.Context, askMore func()) func() report.Profiles {
	node := w.job.Node
	if node.EvalError != "" || node.Refusal(false) != "" {
		w.Record.Add(record.Foregone{Decision: w.job.Foregone(job.Preamble{})})
	}
	r := report.Profiles{Node: node.Name, Profiles: []report.Profile{}}
	w.entry.system, w.entry.history = probe.ObserveGenerations(), true
	r.Time, r.Seconds = w.visit(ctx, func() {
		askMore()
		r.Notes = slices.Concat(w.Record.Notes().Whole(), w.Log.Warnings)
	})
	return func() report.Profiles {
		if w.Record.End() == nil && w.claimLate(&r.Notes) {
			add := func(p report.Profile, notes []string) {
				r.Profiles, r.Notes = append(r.Profiles, p), append(r.Notes, notes...)
			}
			p := w.Record.Plan()
			if w.system != nil {
				add(systemProfile(p.Host))
			}
			for _, want := range p.Profiles() {
				add(profileGenerations(want, p.Host.ProfileNamed(want.Name)))
			}
		}
		r.Verdict, r.Reason = w.wholeOutcome()
		return r
	}
}

// systemProfile lists the generations of a host's system. The notes say what its marks can't.
func systemProfile(h host.Host) (p report.Profile, notes []string) {
	p = report.Profile{Name: nodemap.SystemProfile, Generations: []report.Generation{}}
	// Several generations can have one system.
	numberOf := func(system string) (number int) {
		for _, g := range h.Generations {
			if g.System == h.BaseOf(system) && (number == 0 || number != h.Generation) {
				number = g.Number
			}
		}
		return number
	}
	entry := h.BootEntry
	if h.Container != "" || h.Loader == "" {
		entry = h.Profile
	}
	runs, boots := numberOf(h.Running), numberOf(entry)
	for _, g := range h.Generations {
		d := g.Details
		p.Generations = append(p.Generations, report.Generation{
			Number: g.Number, Time: g.Time, Path: g.System, Version: g.Label, Kernel: d.Kernel, Deployed: d.Deployed, Foreign: d.Foreign,
			Revision: cmp.Or(d.Deployed.RevisionName(), d.Revision),
			Current:  g.Number == h.Generation, Runs: g.Number == runs, Boots: g.Number == boots,
		})
	}
	notes = tellHistory(&p, verdict.SystemHistory(h))
	switch {
	case runs == 0 && h.Running != "":
		notes = append(notes, "runs a system that has no generation, as after a failed deploy or --goal test: "+h.Running)
	case h.Specialisation != "":
		notes = append(notes, "runs the specialisation \""+h.Specialisation+"\"")
	}
	switch {
	case h.Loader == "" && h.Container == "" && boots != 0:
		notes = append(notes, "the boot entry can't be read, so \"boots\" marks the profile's generation")
	case boots == 0 && len(h.Generations) > 0:
		notes = append(notes, "the boot entry starts none of these generations")
	}
	return p, notes
}

// tellHistory marks the generations with their fates and with the target of a rollback. The notes say what these marks can't.
func tellHistory(p *report.Profile, history verdict.History) (notes []string) {
	for i, g := range p.Generations {
		p.Generations[i].Fate, p.Generations[i].Rollback = history.Fates[g.Path], g.Number == history.To(0).Generation
	}
	for _, system := range slices.Sorted(maps.Keys(history.Fates)) {
		listed := slices.ContainsFunc(p.Generations, func(g report.Generation) bool { return g.Path == system })
		if history.Fates[system] == verdict.FateFailedTrial && !listed {
			notes = append(notes, "a system did not pass its trial boot, and so has no generation: "+system)
		}
	}
	return notes
}
