package record_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/lock"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the vocabulary of the tables of situations. A situation lists, in order, the settings and the
// host's state, what happens in the deploy, and what the operator must be told.

const (
	oldSystem   = "/nix/store/00000000000000000000000000000001-old"
	newSystem   = "/nix/store/00000000000000000000000000000002-new"
	otherSystem = "/nix/store/00000000000000000000000000000003-other"
	app         = "app.service"
)

var (
	ctrlC  = &cause.Failure{Text: message.Of("interrupt"), Interrupted: true}
	cutOff = &cause.Failure{Text: message.Of("broken pipe"), Lost: true, Connection: true, Class: cause.NoContact}
	denied = &cause.Failure{Text: message.Of("permission denied"), Class: cause.LoginRefused}
)

// world is one deploy of a healthy host that runs and boots oldSystem.
type world struct {
	t       *testing.T
	options job.Options
	node    nodemap.Node
	tenure  lock.Tenure
	// now is the host as the next reading finds it.
	now host.Host
	// activation is the one under way. Its run also serves for the boot entry and for a rollback.
	activation record.Activated
	r          *record.Record
	isOver     bool
}

// move changes the world or checks it.
type move = func(*world)

type situations map[string][]move

func (all situations) run(t *testing.T, first ...move) {
	for name, moves := range all {
		t.Run(name, func(t *testing.T) {
			w := &world{t: t, node: nodemap.Node{Name: "web", Toplevel: storepath.MustParse(newSystem)}}
			w.options.Limits = job.DefaultLimits()
			w.now = host.Host{NixOS: true, Systemd: true, Valid: true, Loader: host.GRUB, Tools: map[string]string{"nix-store": "x", "nix-env": "x", "systemd-run": "x"}}
			w.now.Generation, w.now.Generations = 5, []host.Generation{{Number: 5, System: oldSystem}}
			w.do(boots(oldSystem), restartsInto(oldSystem))
			w.do(first...)
			w.do(moves...)
		})
	}
}

func (w *world) do(moves ...move) {
	for _, m := range moves {
		m(w)
	}
}

func all(moves ...move) move { return func(w *world) { w.do(moves...) } }

// Settings.

func goal(g job.Goal) move    { return func(w *world) { w.options.Goal = g } }
func autoRollback(w *world)   { w.node.Deploy.GoBack = new(true) }
func acceptDegraded(w *world) { w.options.AcceptDegraded = true }
func withReboot(w *world)     { w.options.Deploy.Reboot = new(nodemap.RebootAlways) }
func noTimer(w *world)        { w.node.Deploy.Confirm = new(nodemap.Duration(0)) }
func ignoringApp(w *world)    { w.node.IgnoreUnits = []string{app} }
func installLoader(w *world)  { w.options.InstallBootloader = true }
func nested(w *world)         { w.tenure.Nested = true }

func noSecrets(w *world) { w.options.NoSecrets = true }
func noSteps(w *world)   { w.options.NoSteps = true }

// scheduled sets what the scheduler adds to a job. It must follow the other settings.
func scheduled(change func(*job.Job)) move {
	return func(w *world) {
		j := job.New(w.options, w.node, false)
		change(&j)
		w.r = record.New(j)
	}
}

var (
	inLockstep     = scheduled(func(j *job.Job) { j.Lockstep = true })
	buildingOnHost = scheduled(func(j *job.Job) { j.BuildsOnHost = true })
)

// asRollback makes newSystem the earlier generation that the verb rollback goes to.
func asRollback(w *world) {
	w.options.Rollback, w.now.Chosen = &rollback.Request{}, newSystem
	w.now.Generations = append([]host.Generation{{Number: 3, System: otherSystem}, {Number: 4, System: newSystem}}, w.now.Generations...)
}

// The host.

func runs(system string) move { return func(w *world) { w.now.Running = system } }
func boots(system string) move {
	return func(w *world) { w.now.Profile, w.now.BootEntry = system, system }
}
func appFails(w *world)     { w.now.FailedUnits = []string{app} }
func appWorks(w *world)     { w.now.FailedUnits = nil }
func systemdHangs(w *world) { w.now.UnitsUnread = "timed out" }
func lockedByAnn(w *world) {
	w.now.Hold = &host.Hold{Run: "theirs", Deployer: host.Deployer{User: "ann"}}
}
func upToDate(w *world) { w.do(runs(newSystem), boots(newSystem)) }

func failedTry(w *world) {
	w.now.Unproven = &host.Activation{Before: oldSystem, Systems: []string{newSystem}}
}
func notRoot(w *world)  { w.now.UID = 1000 }
func orphaned(w *world) { w.tenure.Orphaned = true }

func restartsInto(system string) move {
	return func(w *world) {
		w.now.Running, w.now.Booted = system, system
		w.now.BootID += "b"
	}
}

// Events.

func (w *world) add(events ...record.Event) {
	if w.r == nil {
		w.r = record.New(job.New(w.options, w.node, false))
	}
	for _, e := range events {
		if !w.r.Add(e) && w.r.End() == nil {
			w.t.Errorf("%T stops the deploy without a verdict", e)
		}
	}
}

func then(events ...record.Event) move { return func(w *world) { w.add(events...) } }

func in(phase job.Phase, events ...record.Event) move {
	return all(then(record.Began{Phase: phase}), then(events...))
}

func probe(w *world) {
	probed := record.Probed{Host: new(w.now), At: time.Unix(1, 0), Nested: w.tenure.Nested, Orphaned: w.tenure.Orphaned}
	w.do(in(job.Connect, record.Connected{}), in(job.Probe, probed, record.Admitted{}))
}

func history(w *world) { w.do(over, then(record.HistoryRead{Host: w.now})) }

func look(w *world) { w.add(record.Looked{Host: w.now}) }

// supervise is a run of switch-to-configuration that succeeds, unless something happens meanwhile.
func (w *world) supervise(effect move, meanwhile []move) record.Run {
	run := &w.activation.Run
	*run = record.Run{Seen: true, Switch: verdict.Switch{Ended: true, ExitCode: "exited", ExitStatus: "0"}}
	w.do(effect, all(meanwhile...))
	if run.Seen {
		run.Host = w.now
	}
	return *run
}

func exits(status string) move { return func(w *world) { w.activation.Run.Switch.ExitStatus = status } }
func switchLocked(w *world)    { w.activation.Run.Switch.LockHeld = true }

func unseen(why *cause.Failure) move {
	return func(w *world) { w.activation.Run, w.activation.Login = record.Run{Failure: why}, nil }
}

func loginFails(why *cause.Failure) move {
	return func(w *world) { w.activation.Login = &record.Login{Failure: why} }
}

func activate(meanwhile ...move) move {
	return func(w *world) {
		w.activation = record.Activated{From: w.now, ID: "ours", Old: w.now.Running, Confirm: w.r.Plan().Settings.ConfirmTime(), Login: &record.Login{}}
		w.supervise(runs(newSystem), meanwhile)
		w.do(in(job.Switch, w.activation))
	}
}

func finalize(meanwhile ...move) move {
	return func(w *world) {
		phase := job.Finalize
		if w.r.Plan().Trial.On {
			phase = job.LateFinalize
		}
		w.do(in(phase, record.Finalized{Run: w.supervise(boots(newSystem), meanwhile)}))
	}
}

func rollBack(meanwhile ...move) move {
	return func(w *world) {
		w.add(record.WentBack{Why: w.r.End().Reason, Run: w.supervise(runs(oldSystem), meanwhile)})
	}
}

func comesUpWith(system string, meanwhile ...move) move {
	return func(w *world) {
		before := w.now
		w.do(restartsInto(system), all(meanwhile...))
		w.do(in(job.Reboot, record.Down{}, record.Booted{Baseline: verdict.Since(before), Host: w.now}))
	}
}

func reboot(meanwhile ...move) move {
	return all(comesUpWith(newSystem, meanwhile...), then(record.Rebooted{}))
}

func deploy(w *world) { w.do(probe, activate(), finalize()) }

// over ends the phases. Checks of the result do that themselves.
func over(w *world) {
	if !w.isOver {
		w.add(record.Over{})
	}
	w.isOver = true
}

// Checks.

func (w *world) result() report.Result {
	over(w)
	return record.Judge(w.r, advice.Call{Verb: "apply", Reaches: true, Repeats: true})
}

// question returns a function that makes a check of the answer.
func question[T comparable](what string, answer func(*world) T) func(T) move {
	return func(want T) move {
		return func(w *world) {
			if got := answer(w); got != want {
				w.t.Errorf("%s: got %v, want %v; the end is %+v", what, got, want, w.r.End())
			}
		}
	}
}

// afterwards is [question] for the time after the phases.
func afterwards[T comparable](what string, answer func(*record.Record) T) func(T) move {
	return question(what, func(w *world) T {
		over(w)
		return answer(w.r)
	})
}

var (
	is          = question("verdict", func(w *world) verdict.Verdict { return w.result().Verdict })
	hostChanged = question("host changed", func(w *world) verdict.Changed { return w.result().HostChanged })
	next        = question("next phase", func(w *world) job.Phase { return w.r.Next() })
	because     = afterwards("cause", func(r *record.Record) cause.Kind { return r.Outcome().Cause().Kind })
	blames      = afterwards("later rollbacks skip the system", func(r *record.Record) bool { return r.Outcome().BlamesTheSystem() })
	advises     = afterwards("a rollback can help", func(r *record.Record) bool { return r.Outcome().MayAdviseRollback() })
	rejects     = afterwards("the host notes the failure", func(r *record.Record) bool { return r.System().Rejection() != nil })
	shows       = question("detail of the phase", func(w *world) string { return w.r.Report().Detail })
	lastRuns    = question("the result's running system", func(w *world) string { return cmp.Or(w.result().To, &host.Systems{Running: "unread"}).Running })
	noteCount   = question("number of notes", func(w *world) int { return len(w.result().Notes) })
	rollsBack   = question("what rolls back", func(w *world) string {
		way := w.r.Outcome().WayBack()
		if way.Stays() {
			return "nothing"
		}
		what := way.System
		for _, profile := range way.Profiles {
			what += profile.Name
		}
		if way.Secrets {
			what += "secrets"
		}
		if way.Reboot {
			what += "by a reboot"
		}
		return what
	})
)

func mentions(text string, want bool) move {
	return func(w *world) {
		result := w.result()
		told := fmt.Sprintln(result.Reason.Whole(), result.Notes.Whole(), result.Commands)
		if strings.Contains(told, text) != want {
			w.t.Errorf("mentions %q: want %t in %s", text, want, told)
		}
	}
}

func says(text string) move  { return mentions(text, true) }
func omits(text string) move { return mentions(text, false) }

func means(text string) move {
	return question("the explanation has "+text, func(w *world) bool { return strings.Contains(w.result().Meaning+w.result().Next, text) })(true)
}

var goesOn = question("goes on", func(w *world) bool { return w.r.End() == nil })(true)

var noNotes = question("notes", func(w *world) string { return strings.Join(w.result().Notes.Whole(), "\n") })("")
