package deploy

import (
	"context"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// compareFiles adds how the running system differs from the one to run, and what that means for the units.
func (w Planner) compareFiles(ctx context.Context, s closure.Survey, p *report.Planned) error {
	plan := w.Record.Plan()
	if p.Packages == nil || plan.ToRun() == "" || plan.ToRun() == plan.Host.Running {
		return nil
	}
	before, after, err := w.surveyed(ctx, s, plan.Host.BaseOf(plan.Host.Running), p.Wanted)
	if err != nil {
		return err
	}
	after.Label = p.WantedLabel
	return w.compareSystems(ctx, p, before, after)
}

// compareOnHost does the same for a system that only the host has, such as the one of a rollback, and adds its packages.
func (w Planner) compareOnHost(ctx context.Context, p *report.Planned) error {
	plan := w.Record.Plan()
	if plan.ToRun() == "" || plan.Host.Running == "" || plan.ToRun() == plan.Host.Running {
		return nil
	}
	before, after, err := w.bothOnHost(ctx, plan.Host.BaseOf(plan.Host.Running), plan.ToBoot())
	if err != nil {
		return err
	}
	p.Now.Label, p.WantedLabel = before.Label, after.Label
	p.Packages = new(packages.Diff(before.Closure, after.Closure))
	if plan.Policy.BringsSystem {
		p.Size = &report.SizeChange{Before: before.Sizes.Sum(before.Closure), After: after.Sizes.Sum(after.Closure)}
	}
	return w.compareSystems(ctx, p, before, after)
}

// compareSystems takes the two base systems, and compares those of their variants that the host runs and would run.
func (w Planner) compareSystems(ctx context.Context, p *report.Planned, before, after files.System) error {
	before.Base, before.Toplevel = before.Toplevel, w.Record.Plan().Host.Running
	after.Base, after.Toplevel = after.Toplevel, w.Record.Plan().ToRun()
	systems, err := retry(ctx, w.Session, func() (map[string]*system.System, error) {
		return w.readSystems(ctx, thoroughly(w.Record.Plan().Host.Valid), before.Toplevel, after.Toplevel)
	})
	if err != nil {
		return err
	}
	before.Switch, after.Switch = systems[before.Toplevel].ForSwitch(), systems[after.Toplevel].ForSwitch()
	comparison, err := w.compare(ctx, before, after, p.Packages)
	if err != nil {
		return err
	}
	p.Files = comparison.Changes
	if len(p.NeedsReboot) > 0 {
		changed, err := changedBootParts(ctx, before, after)
		p.SameBootParts = err == nil && len(changed) == 0
	}
	if !w.Record.Plan().Activates {
		return nil
	}
	if !comparison.HasUnits() {
		p.Predicted = &units.Prediction{Unknown: []string{"the unit files of the two systems could not be compared"}}
		return nil
	}
	state, err := retry(ctx, w.Session, func() (units.Host, error) {
		return w.hostStore(before.Toplevel, forDiffs).Units(ctx, comparison.ChangesUserUnits(), comparison.Changing(systems[before.Toplevel].Inputs))
	})
	if err == nil {
		state.ToRestart = w.Record.Plan().Stale.ToRestart
		p.Predicted = new(comparison.Predict(state))
		foreseeUnstarted(p)
		w.foreseeGuests(ctx, p)
	} else if !w.lost(ctx, err) {
		p.Predicted = &units.Prediction{Unknown: []string{"could not find out which units run"}}
		p.Warnings = append(p.Warnings, message.Of("listing the units: ", err))
	}
	return nil
}

func (w Planner) compare(ctx context.Context, before, after files.System, changes *packages.Changes) (*files.Comparison, error) {
	return retry(ctx, w.Session, func() (*files.Comparison, error) { return files.Compare(ctx, before, after, changes.Changed) })
}

// forDiffs reads files in order to compare them.
var forDiffs = reading{asksHost: true, reconnects: true, digests: true}

// surveyed describes the two closures of a survey.
func (w Planner) surveyed(ctx context.Context, s closure.Survey, old, wanted string) (before, after files.System, err error) {
	how := forDiffs
	how.unsent = wanted
	before = files.System{Toplevel: old, Label: s.Label, Closure: s.Before, Sizes: s.Sizes}
	after = files.System{Toplevel: wanted, Closure: s.After, Sizes: s.Sizes}
	sources, err := w.sourcesOf(ctx, how, old, wanted)
	for _, source := range sources {
		for _, side := range []*files.System{&before, &after} {
			if slices.Contains(source.toplevels, side.Toplevel) {
				side.Store = source.store
			}
		}
	}
	return before, after, err
}

func (w Planner) bothOnHost(ctx context.Context, old, wanted string) (before, after files.System, err error) {
	both, err := retry(ctx, w.Session, func() ([]files.System, error) { return w.hostStore(wanted, forDiffs).Systems(ctx, old, wanted) })
	if err != nil {
		return before, after, err
	}
	return both[0], both[1], nil
}

// filesToPut returns the steps that may put a file, and what the host has there now. A deploy reads the checks of steps after the
// activation only then, so this asks about their files, in one exchange.
func (s *stepper) filesToPut(ctx context.Context, planned []steps.Planned) ([]nodemap.Step, map[string]steps.Seen) {
	var all []nodemap.Step
	seen := map[string]steps.Seen{}
	for _, p := range planned {
		step, _ := s.Record.Plan().Step(p.Name)
		known := s.Record.Plan().Steps[p.Name]
		if step.Put == nil || p.State != steps.Runs && p.State != steps.Later || step.When != nil && known.Guard == nil {
			continue
		}
		if step.Check == nil {
			seen[p.Name] = known
		}
		all = append(all, nodemap.Step{Name: step.Name, Put: step.Put})
	}
	if err := s.inquire(ctx, seen, agenda{checks: all}); err != nil {
		return nil, nil // the plan names the steps anyway
	}
	return all, seen
}

// comparePuts says how steps would change their files. It reads those with another content in one exchange.
func (s *stepper) comparePuts(ctx context.Context, planned []steps.Planned) []files.Change {
	var all []files.Change
	var puts []nodemap.Put
	var asked []int
	putting, seen := s.filesToPut(ctx, planned)
	for _, step := range putting {
		check := seen[step.Name].Check
		if check == nil || check.Err != nil || check.Holds {
			continue
		}
		change := files.Change{Name: step.Put.Path, Path: step.Put.Path, Kind: files.Put, State: files.Changed, UsedBy: []string{step.Name}}
		var notes []string
		read := check.Missing
		for _, difference := range check.Differs {
			if difference.From == steps.OtherContent {
				read = true
			} else {
				notes = append(notes, difference.Change())
			}
		}
		switch {
		case step.Put.Absent:
			change.State, read = files.Removed, false
		case check.Missing:
			change.State = files.Added
		default:
			change.Note = strings.Join(notes, "; ")
		}
		switch {
		case !read:
		case len(step.Put.Text.Secrets()) > 0:
			change.Withheld = files.Secret
		case !action.Public(*step.Put):
			change.Withheld = files.Private
		default:
			change.Withheld, puts, asked = files.Unread, append(puts, *step.Put), append(asked, len(all))
		}
		all = append(all, change)
	}
	for i, content := range s.contents(ctx, puts) {
		if change := &all[asked[i]]; content.Wanted != nil {
			change.Withheld = ""
			change.Compare(string(content.Found), string(content.Wanted))
		}
	}
	return all
}
