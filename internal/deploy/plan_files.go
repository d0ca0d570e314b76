package deploy

import (
	"context"
	"path"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/files"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/action"
)

// compareFiles says how the files of the running system differ from those of the one to run; nil if there is nothing to compare.
func (w *Worker) compareFiles(ctx context.Context, s closure.Survey, p *report.Planned) (changes *files.Changes, err error) {
	plan := w.Plan()
	if p.Packages == nil || plan.ToRun() == "" || plan.ToRun() == plan.Host.Running {
		return nil, nil
	}
	dir := path.Dir(plan.ToRun())
	after := files.System{Store: closure.FilesHere{Dir: dir}, Toplevel: plan.ToRun(), Label: p.WantedLabel, Closure: s.After}
	if b := w.supply.buildHost(); b != nil {
		after.Store = b.Files(dir)
	}
	before := files.System{Store: closure.FilesThere{Host: w.Session, Dir: dir}, Toplevel: plan.Host.Running, Label: s.Label, Closure: s.Before}
	err = w.Session.Retry(ctx, func() (err error) {
		changes, err = files.Compare(ctx, before, after, p.Packages.Changed)
		return err
	})
	return changes, err
}

// compareOnHost adds packages and files for a system that only the host has, such as the one of a rollback.
func (w *Worker) compareOnHost(ctx context.Context, p *report.Planned) error {
	plan := w.Plan()
	if plan.ToRun() == "" || plan.Host.Running == "" || plan.ToRun() == plan.Host.Running {
		return nil
	}
	return w.Session.Retry(ctx, func() error {
		both, err := closure.FilesThere{Host: w.Session, Dir: path.Dir(plan.ToRun())}.Systems(ctx, plan.Host.Running, plan.ToRun())
		if err != nil {
			return err
		}
		p.Now.Label, p.WantedLabel, p.Packages = both[0].Label, both[1].Label, new(packages.Diff(both[0].Closure, both[1].Closure))
		p.Files, err = files.Compare(ctx, both[0], both[1], p.Packages.Changed)
		return err
	})
}

// filesToPut returns the steps that may put a file, and what the host has there now. A deploy reads the checks of steps after the
// activation only then, so this asks about their files, in one exchange.
func (s *stepper) filesToPut(ctx context.Context, planned []steps.Planned) ([]nodemap.Step, map[string]steps.Seen) {
	var all []nodemap.Step
	seen := map[string]steps.Seen{}
	for _, p := range planned {
		step, _ := s.Plan().Step(p.Name)
		known := s.Plan().Steps[p.Name]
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
	if len(puts) == 0 {
		return all
	}
	var contents []action.Content
	err := s.Session.Retry(ctx, func() (err error) {
		contents, err = s.actor(action.Actor{}).Contents(ctx, puts)
		return err
	})
	if err != nil {
		return all // they differ, and it is not known how
	}
	for i, content := range contents {
		if change := &all[asked[i]]; content.Wanted != nil {
			change.Withheld = ""
			change.Compare(string(content.Found), string(content.Wanted))
		}
	}
	return all
}
