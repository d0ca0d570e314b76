package deploy

import (
	"cmp"
	"context"
	"errors"
	"os"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// planProfiles adds the profiles that an apply would activate, with what changes in them and what the host lacks of them.
func (w Planner) planProfiles(ctx context.Context, p *report.Planned) {
	plan := w.Record.Plan()
	for _, t := range plan.DueProfiles() {
		if w.Record.End() != nil || !plan.ActivatesProfiles() {
			return
		}
		one := report.PlannedProfile{Name: t.Name, Kind: string(t.Kind), User: t.User, Wanted: t.Wanted, Generation: t.Chosen, Why: t.Difference.String()}
		err := w.compareProfile(ctx, &one, &p.Warnings, plan.Host.ProfileNamed(t.Name).Package)
		if err != nil && !errors.Is(err, closure.ErrNotBuilt) && !w.lost(ctx, err) {
			p.Warnings = append(p.Warnings, message.Of("could not find out what would change in the profile "+t.Name+": ", err))
		}
		if errors.Is(err, closure.ErrNotBuilt) && w.hostBuilds() {
			p.AwaitsBuild = true
		}
		p.Profiles = append(p.Profiles, one)
	}
}

// compareProfile compares a profile with the package that the host has now, if any.
func (w Planner) compareProfile(ctx context.Context, p *report.PlannedProfile, warnings *message.Notes, current string) error {
	plan := w.Record.Plan()
	differs := current != "" && p.Wanted != "" && current != p.Wanted
	var before, after files.System
	var err error
	switch {
	case w.hostBuilds() && !inStore(p.Wanted):
		before, after, err = w.bothOnHost(ctx, cmp.Or(current, p.Wanted), p.Wanted)
		if err != nil && !w.lost(ctx, err) {
			return closure.ErrNotBuilt
		}
		if err != nil || !differs {
			return nil
		}
	case plan.Policy.Supplies:
		s, err := w.surveyOf(ctx, p.Wanted, cmp.Or(current, os.DevNull))
		if err != nil {
			return err
		}
		p.Copy = toCopy(s)
		*warnings = warnings.Add(s.Collects)
		w.foreseeCopy(s)
		if s.Before == nil {
			return nil
		}
		if before, after, err = w.surveyed(ctx, s, current, p.Wanted); err != nil {
			return err
		}
	case !differs:
		return nil
	default:
		if before, after, err = w.bothOnHost(ctx, current, p.Wanted); err != nil {
			return err
		}
	}
	p.Packages = new(packages.Diff(before.Closure, after.Closure))
	if !differs || w.Record.End() != nil {
		return nil
	}
	comparison, err := w.compare(ctx, before, after, p.Packages)
	if err != nil {
		return err
	}
	p.Files = comparison.Changes
	return nil
}
