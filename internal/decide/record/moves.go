package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/moved"
	"github.com/deploy-ssh/deploy-ssh/internal/host/moves"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Moves is the record as far as it is about the copies of moveData and postgresUpgrade. Package moved has the rules.
type Moves struct{ *Record }

// Moves returns that view.
func (r *Record) Moves() Moves { return Moves{r} }

// dueModules are those whose step the deploy takes, unless its condition is known not to be met.
func (r Moves) dueModules() (all []string) {
	for _, step := range r.plan.Before {
		if step.MovesData() && !r.plan.Steps[step.Name].Skipped() {
			all = append(all, step.Module)
		}
	}
	return all
}

// Unclaimed are the modules that have made a copy in this deploy, as long as no other system has started.
func (r Moves) Unclaimed() []string {
	if happened[Activated](r.Record) || happened[Down](r.Record) {
		return nil
	}
	return r.Made()
}

// Made are the modules whose step has succeeded in this deploy, and is not undone.
func (r Moves) Made() (all []string) {
	for _, taken := range r.Steps().Taken() {
		if step, _ := r.job.Step(taken.Name); step.MovesData() && taken.State == steps.Done {
			all = append(all, step.Module)
		}
	}
	return all
}

// mayEndStops reports whether the deploy is one that changes the host, and knows that no other one is at work there.
func (r Moves) mayEndStops() bool {
	p, end := r.plan, r.End()
	changesHost := p.Goal.ChangesHosts() && p.Goal != job.GoalSecrets && p.Goal != job.GoalVisit
	isKeptOut := end != nil && (end.Cause.Kind == cause.Frozen || end.Verdict == verdict.Locked || end.Verdict == verdict.Stale)
	isBusy := p.Lock.BesideAnother || p.Preceded || len(p.Host.Guards) > 0
	return changesHost && r.has(admitted) && !isKeptOut && !isBusy
}

// StopsToEndFirst are those that must end before the deploy reads its checks, and searches for dangers.
func (r Moves) StopsToEndFirst() []moves.Stop {
	if !r.mayEndStops() || r.End() != nil || happened[StopEnded](r.Record) || r.Written() == job.System {
		return nil
	}
	return moved.ToEndFirst(r.plan.Host.Moves.Stops, r.plan.Host.Running, r.dueModules())
}

// StopsToEndLast are those of earlier deploys that may be left after the cleanup.
func (r Moves) StopsToEndLast() []moves.Stop {
	end := r.End().Verdict
	if !r.mayEndStops() || end.Row().Class == verdict.Open || end == verdict.Superseded {
		return nil
	}
	isOver := func(stop moves.Stop) bool {
		return slices.ContainsFunc(r.entries, func(entry entry) bool {
			e, ok := entry.event.(StopEnded)
			return ok && e.Stop.Module == stop.Module && e.Failure == nil
		})
	}
	return slices.DeleteFunc(moved.ToEndLast(r.plan.Host.Moves.Stops, r.Last().Running, end.Good()), isOver)
}

// StopEnded is a try to start the units that an earlier deploy has stopped. ByUs is false if that was no longer necessary.
type StopEnded struct {
	Stop    moves.Stop
	ByUs    bool
	Failure *cause.Failure
}

func (e StopEnded) assess(r *Record) (f finding) {
	switch {
	case e.Failure != nil && r.End() != nil: // after a first try, the cleanup makes another one
		f.quote(moved.StillStopped(e.Stop)+"; ", e.Failure.Text)
	case e.ByUs && len(e.Stop.Units) > 0 && moved.IsBlocking(e.Stop, r.plan.Host.Running):
		f.note(moved.StopEnded(e.Stop))
	}
	return f
}

// areUnderWay reports whether this deploy has made, finished or ended a move.
func (r Moves) areUnderWay() bool {
	isOpen := slices.ContainsFunc(r.Steps().Open(), func(name string) bool {
		step, _ := r.job.Step(name)
		return step.MovesData()
	})
	return isOpen || happened[StopEnded](r.Record)
}

// AreKnown reports whether the host has a copy, by its last reading or by this deploy's steps.
func (r Moves) AreKnown() bool { return len(r.Last().Moves.InPlace()) > 0 || r.areUnderWay() }

// NeedSurvey reports whether the result depends on what the host's copies have. A healthy deploy asks only if it has made one, or if
// the systems that it has read show that it has left one.
func (r Moves) NeedSurvey(read map[string]*system.System) bool {
	p, now := r.plan, r.Last()
	if r.areUnderWay() {
		return true
	}
	if len(now.Moves.InPlace()) == 0 || !r.Outcome().mayHaveStartedSystem() {
		return false
	}
	mayReturn := !r.End().Verdict.Good() || p.Goal == job.GoalTest
	return mayReturn || len(moved.NewSurvey(now.Moves, read).LeftBy(p.Host.Running, now.Running)) > 0
}

// SystemsToSurvey returns those that the host runs, boots or may return to.
func (r Moves) SystemsToSurvey() []string {
	return []string{r.Last().Running, r.plan.Host.Running, r.plan.OldSystem(), r.Outcome().assessment().Boots}
}

// MovesSurveyed is what the host has said about its copies. It changes no verdict.
type MovesSurveyed struct{ moved.Survey }

func (MovesSurveyed) assess(*Record) finding { return finding{} }

func (r Moves) survey() moved.Survey {
	if e, ok := last[MovesSurveyed](r.Record); ok {
		return e.Survey
	}
	return moved.NewSurvey(r.Last().Moves, nil)
}

// whyTheyStay says why a rollback may lose writes; empty if it can't. Before the deploy, that holds for any move that is due.
func (r Moves) whyTheyStay() string {
	p := r.plan
	if r.End() == nil && len(r.dueModules()) > 0 {
		return "the deploy moves data"
	}
	survey := r.survey()
	for _, c := range slices.Concat(survey.LeftBy(p.ToRun(), p.OldSystem()), survey.LeftBy(p.ToRun(), p.Host.Running)) {
		if c.MayHaveWrites() {
			return c.WhyItStays()
		}
	}
	return ""
}

// LeftByReboot are the copies in use that the boot default would leave behind, with the writes that they have or will get.
func (r Moves) LeftByReboot() []moved.Copy {
	left := r.survey().LeftBy(r.Last().Running, r.Outcome().assessment().Boots)
	return lists.Filter(left, func(c moved.Copy) bool { return c.MayGetWrites(r.Outcome().BrokenUnits()) })
}

// whatIsKept names the reason for the boot entry of a failed deploy.
func (r Moves) whatIsKept() string {
	if len(r.plan.Comparison.Upgrades) == 0 && len(r.survey().InUse(r.Last().Running)) > 0 {
		return "the moved data"
	}
	return "the upgrade"
}

// notes are for the result. They come only from a survey.
func (r Moves) notes() (all []string) {
	e, ok := last[MovesSurveyed](r.Record)
	if !ok {
		return nil
	}
	running := r.Last().Running
	all = lists.Map(e.LeftBehind(running), moved.LeftBehindNote)
	for _, c := range e.InUse(running) {
		isOfThisDeploy := slices.ContainsFunc(r.Steps().Open(), func(name string) bool {
			step, _ := r.job.Step(name)
			return step.Module == c.Module
		})
		if isOfThisDeploy {
			all = append(all, c.ArrivalNotes()...)
		}
	}
	return all
}
