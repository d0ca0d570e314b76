package rollback

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the vocabulary of the tables. A situation changes the world, and then says what the plan must be.

var today = time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)

// system is the toplevel of a generation. The profile "tools" has the packages 11 and 12.
func system(number int) string { return fmt.Sprintf("/nix/store/%032d-system%d", number, number) }

// world begins with the named node web, whose host runs the last of four generations.
type world struct {
	t       *testing.T
	request Request
	host    host.Host
	in      Input
	effect  Effect
	// atFirst is the first probe's sighting of every part.
	atFirst  *Sighting
	noSystem bool
}

type move = func(*world)

type situations map[string][]move

func (table situations) run(t *testing.T, first ...move) {
	for name, moves := range table {
		t.Run(name, func(t *testing.T) {
			w := &world{t: t, in: Input{Node: "web", Parts: []string{nodemap.SystemProfile}, At: today}, effect: Effect{MakesBootEntry: true}}
			w.host.Loader = host.GRUB
			for n := 1; n <= 4; n++ {
				w.host.Generations = append(w.host.Generations, host.Generation{Number: n, System: system(n), Time: today.AddDate(0, 0, n-5)})
			}
			w.host.Booted = system(4)
			all(runs(4), boots(4), all(first...), all(moves...))(w)
		})
	}
}

func all(moves ...move) move {
	return func(w *world) {
		for _, m := range moves {
			m(w)
		}
	}
}

func (w *world) plan() Plan {
	in, h := w.in, w.host
	in.Request = &w.request
	if !w.noSystem {
		in.System = &Past{History: verdict.SystemHistory(h), Generations: h.Generations, Generation: h.Generation, Records: map[string]host.Origin{}, AtFirst: w.atFirst}
		for _, o := range h.Origins {
			in.System.Records[o.System] = o
		}
	}
	for _, profile := range h.Profiles {
		past := PastOf(profile)
		past.AtFirst = w.atFirst
		in.Profiles = append(in.Profiles, past)
		if profile.Unread != "" {
			in.UnreadProfiles = append(in.UnreadProfiles, profile.Name)
		}
	}
	return Decide(in)
}

// outcome asks for the refusals in the order in which a job does.
func (w *world) outcome() (end *verdict.Decision, notes []string) {
	p := w.plan()
	end = p.SelectionRefusal(true)
	if p.System != nil {
		end = cmp.Or(p.SystemRefusal(p.System.To.System, true), end)
	}
	for _, t := range p.Profiles {
		end = cmp.Or(end, p.ProfileRefusal(t.Profile))
	}
	end = cmp.Or(end, p.RunRefusal())
	switch {
	case end != nil:
	case p.TouchesNothing():
		end, notes = p.EndUntouched()
	default:
		notes = p.Notes(w.effect)
	}
	return cmp.Or(p.UnclearRun(), end, &verdict.Decision{}), notes
}

// The request and the host.

func to(generation int) move { return func(w *world) { w.request.To = generation } }
func unnamed(w *world)       { w.request.Unnamed = []string{"web", "db"} }
func noSystem(w *world)      { w.noSystem, w.in.Parts = true, w.in.Parts[1:] }
func runs(n int) move        { return func(w *world) { w.host.Running = system(n) } }
func boots(n int) move {
	return func(w *world) { w.host.Generation, w.host.Profile, w.host.BootEntry = n, system(n), system(n) }
}

func deleted(n int) move {
	return func(w *world) {
		w.host.Generations = slices.DeleteFunc(w.host.Generations, func(g host.Generation) bool { return g.Number == n })
	}
}

func onGeneration(n int) host.Snapshot {
	return host.Snapshot{Running: system(n), Profile: system(n), Generation: n % 10}
}

func linesOf(id string, from, to int, purpose host.ChangePurpose, run *host.RunRecord) (lines []host.Change) {
	for _, step := range []host.ChangeStep{host.ChangeActivates, host.ChangeSetsDefault} {
		lines = append(lines, host.Change{
			Step: step, Generation: to % 10, Deploy: id, System: system(to), Purpose: purpose, Before: onGeneration(from), Started: today.AddDate(0, 0, -1), Run: run,
		})
	}
	return lines
}

// recorded is a finished deploy or rollback of yesterday.
func recorded(id string, from, to int, purpose host.ChangePurpose) move {
	return all(runs(to), boots(to), func(w *world) { w.host.Changes = append(w.host.Changes, linesOf(id, from, to, purpose, nil)...) })
}

func failed(numbers ...int) move {
	return func(w *world) {
		for _, n := range numbers {
			w.host.Changes = append(w.host.Changes, host.Change{Step: host.ChangeActivates, Purpose: host.ForFailure, System: system(n)})
		}
	}
}

// undoneByGuard is the deploy of a fifth system, from which the host has returned by itself.
func undoneByGuard(w *world) {
	w.host.Changes = []host.Change{{Step: host.ChangeActivates, Deploy: "last", System: system(5), Before: onGeneration(4)}}
}

func profile(name string) move {
	return func(w *world) {
		w.in.Parts = append(w.in.Parts, name)
		w.host.Profiles = append(w.host.Profiles, host.Profile{
			Name: name, Package: system(12), Generation: 2, Generations: []host.Generation{{Number: 1, System: system(11)}, {Number: 2, System: system(12)}},
		})
	}
}

func unreadableTools(w *world) {
	w.host.Profiles[0] = host.Profile{Name: "tools", Unread: "no such user"}
}
func newTools(w *world) { w.host.Profiles[0].Generations = w.host.Profiles[0].Generations[1:] }

// Checks.

func question[T comparable](what string, answer func(*world) T) func(T) move {
	return func(want T) move {
		return func(w *world) {
			if got := answer(w); got != want {
				end, notes := w.outcome()
				w.t.Errorf("%s: got %v, want %v; it ends with %+v and notes %q", what, got, want, end, notes)
			}
		}
	}
}

var (
	ends = question("verdict", func(w *world) verdict.Verdict {
		end, _ := w.outcome()
		return end.Verdict
	})
	because = question("cause", func(w *world) cause.Kind {
		end, _ := w.outcome()
		return end.Cause.Kind
	})
	subject = question("subject of the cause", func(w *world) string {
		end, _ := w.outcome()
		return end.Cause.Subject
	})
	notes = question("notes", func(w *world) string {
		_, notes := w.outcome()
		return strings.Join(notes, "\n")
	})
	generation = question("the system's target", func(w *world) int { return w.plan().System.To.Generation })
	targets    = question("targets", func(w *world) string { return w.plan().Describe() })
	offers     = question("offered", func(w *world) string { return fmt.Sprint(w.plan().Candidates()) })
)

func goesTo(n int) move { return all(ends(""), generation(n)) }
func refused(why cause.Kind, text string) move {
	return all(ends(verdict.Refused), because(why), says(text))
}
func says(text string) move  { return mentions(text)(true) }
func omits(text string) move { return mentions(text)(false) }

func mentions(text string) func(bool) move {
	return question(fmt.Sprintf("mentions %q", text), func(w *world) bool {
		end, notes := w.outcome()
		return strings.Contains(end.Reason.Whole()+"\n"+strings.Join(notes, "\n"), text)
	})
}

func TestAnotherJobHasNothingToRollBack(t *testing.T) {
	var p Plan
	refusal := cmp.Or(p.SystemRefusal("", false), p.SelectionRefusal(false), p.ProfileRefusal("tools"), p.RunRefusal(), p.UnclearRun())
	said := slices.Concat(p.Notes(Effect{IsDryRun: true}), p.Rotated())
	if refusal != nil || len(said) > 0 || p.Candidates() != nil || p.Describe() != "" || p.Specialisation() != nil {
		t.Errorf("refuses with %v, says %q, and offers %v", refusal, said, p.Candidates())
	}
	var r *Request
	answers := []bool{
		p.TouchesNothing(), p.KeepsRestored(), p.ChoosesParts(), p.DependsOnSurvey(), p.HasOtherTarget("tools", "/x"),
		r.UndoesRun(), r.ForcesUnlock(), r.LacksMap(), r.MaySpare("web"), r.Spares("web"), r.TakesOnePart("web"), r.NeedsSurvey(), r.LacksRun(), r.IsGuess(),
	}
	if i := slices.Index(answers, true); i >= 0 {
		t.Errorf("answer %d is true", i)
	}
}

func TestFlagsOfARequest(t *testing.T) {
	if r := (&Request{TakeOver: true}); !r.ForcesUnlock() || r.LacksMap() {
		t.Errorf("with --force-unlock: %t, %t", r.ForcesUnlock(), r.LacksMap())
	}
	if r := (&Request{NoMap: true}); r.ForcesUnlock() || !r.LacksMap() {
		t.Errorf("without a map: %t, %t", r.ForcesUnlock(), r.LacksMap())
	}
}

func TestWhatTheHistoryRecords(t *testing.T) {
	purpose := question("purpose", func(w *world) host.ChangePurpose {
		w.request.Started, w.in.By = today.Add(-time.Minute), host.Deployer{User: "ann"}
		p := w.plan()
		c := p.Mark(host.Change{Deploy: "ours"}, *p.System)
		if c.Deploy != "ours" || !c.Started.Equal(w.request.Started) || !c.Probed.Equal(today) || c.By != w.in.By {
			w.t.Errorf("records %+v", c)
		}
		return c.Purpose
	})
	situations{
		"the previous generation": {purpose(host.ForRollback)},
		"a named older one":       {to(2), purpose(host.ForRollback)},
		"a named newer one":       {runs(3), boots(3), to(4), purpose("")},
	}.run(t)
}
