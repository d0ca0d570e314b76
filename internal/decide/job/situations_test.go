package job_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the vocabulary of the tables of situations. A situation lists the settings and the host's state,
// and then what the plan must say.

// system is the toplevel of a generation. The host has 1 to 4, and the flake has 5.
func system(number int) string { return fmt.Sprintf("/nix/store/%032d-system", number) }

var today = time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)

// world is all that a plan depends on. At first, the host has booted generation 4 and is healthy.
type world struct {
	job.Options
	job.Known
	node nodemap.Node
	here bool
	t    *testing.T
}

// move changes the world or checks it.
type move = func(*world)

type situations map[string][]move

func (table situations) run(t *testing.T, first ...move) {
	for name, moves := range table {
		t.Run(name, func(t *testing.T) {
			w := &world{t: t, node: nodemap.Node{Name: "web", Toplevel: storepath.MustParse(system(5))}}
			w.node.Deploy.RestartStale = new(false) // or each switch would be followed by the phase restart
			w.Limits, w.At = job.DefaultLimits(), today
			w.Host = host.Host{NixOS: true, Systemd: true, Valid: true, Loader: host.GRUB, Tools: map[string]string{"nix-store": "x", "nix-env": "x", "systemd-run": "x"}}
			for n := 1; n <= 4; n++ {
				w.Host.Generations = append(w.Host.Generations, host.Generation{Number: n, System: system(n), Time: today.AddDate(0, 0, n-5)})
			}
			all(runs(4), boots(4), booted(4), all(first...), all(moves...))(w)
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

func (w *world) plan() *job.Plan {
	j, known := job.New(w.Options, w.node, w.here), w.Known
	if known.Host.Chosen == "" {
		known.Host.Chosen = job.Decide(j, known).TargetToProbe(known.Host, w.At)
	}
	return job.Decide(j, known)
}

// Settings.

func goal(g job.Goal) move            { return func(w *world) { w.Goal = g } }
func reboot(when nodemap.Reboot) move { return func(w *world) { w.Deploy.Reboot = &when } }
func keep(newest int) move            { return func(w *world) { w.Deploy.Keep = &newest } }
func rollbackTo(number int) move {
	return func(w *world) { w.Rollback = &rollback.Request{To: number} }
}
func rollsBack(w *world)     { w.Rollback = &rollback.Request{} }
func autoRollback(w *world)  { w.node.Deploy.GoBack = new(true) }
func force(w *world)         { w.Force = true }
func noSteps(w *world)       { w.NoSteps = true }
func noSecrets(w *world)     { w.NoSecrets = true }
func installLoader(w *world) { w.InstallBootloader = true }
func nested(w *world)        { w.Nested = true }
func local(w *world)         { w.here = true }
func dump(w *world) {
	w.node.Before = []nodemap.Step{{Name: "dump", Run: nodemap.Command{Script: "dump"}}}
}
func health(w *world) {
	w.node.After = []nodemap.Step{{Name: "health", Check: &nodemap.Check{Port: 80}}}
}

func forceUnlock(w *world) { w.Rollback = &rollback.Request{TakeOver: true} }
func unlockDisk(w *world) {
	w.node.DuringReboot = []nodemap.Step{{Name: "unlock", Run: nodemap.Command{Script: "x"}}}
}
func healthSeen(seen steps.Seen) move {
	return func(w *world) { w.Steps = map[string]steps.Seen{"health": seen} }
}

// The host.

func runs(n int) move { return func(w *world) { w.Host.Running = system(n) } }
func booted(n int) move {
	return func(w *world) { w.Host.Booted, w.Host.Trial.Booted = system(n), system(n) }
}
func upToDate(w *world)  { all(runs(5), boots(5))(w) }
func container(w *world) { w.Host.Container = "lxc" }
func uncopied(w *world)  { w.Host.Valid = false }
func notRoot(w *world)   { w.Host.UID = 1000 }
func locked(w *world)    { w.Host.Hold = &host.Hold{Run: "theirs"} }
func switching(w *world) {
	w.Host.Runs = []host.Run{{ID: "theirs", Name: host.Activating, State: "running", System: system(5)}}
}
func newKernel(w *world) { w.Host.BootedParts.Kernel, w.System.Boot.Kernel = "6.6", "6.12" }
func newInit(w *world)   { w.Host.Interface, w.System.Interface = "systemd 2", "systemd 3" }

func boots(n int) move {
	return func(w *world) { w.Host.Generation, w.Host.Profile, w.Host.BootEntry = n, system(n), system(n) }
}

// failedSwitch leaves the host on a system whose activation has failed.
func failedSwitch(from, to int) move {
	return func(w *world) {
		w.Host.Running, w.Host.Unproven = system(to), &host.Activation{Before: system(from), Systems: []string{system(to)}}
	}
}

// hasGUI gives system n the specialisation "gui", which is system 10n.
func hasGUI(n int) move {
	return func(w *world) {
		w.Host.Specialisations = append(w.Host.Specialisations, host.Specialisation{Name: "gui", System: system(10 * n), Base: system(n)})
	}
}

func runsGUI(n int) move {
	return all(hasGUI(n), runs(10*n), func(w *world) { w.Host.Specialisation, w.Host.Base = "gui", system(n) })
}

func oldSecretsOf(n int) move { return func(w *world) { w.Host.OldSecrets = system(n) } }

func unfinishedDump(n int) move {
	return func(w *world) { w.Host.OpenSteps = []host.OpenStep{{Name: "dump", System: system(n)}} }
}

func passwordIs(state host.SecretState) move {
	return func(w *world) {
		w.node.Secrets = map[string]nodemap.Secret{"password": {}}
		w.Host.Secrets = []host.Secret{{Name: "password", State: state}}
	}
}

var newPassword = passwordIs(host.SecretChanged)

// Checks.

// question returns a function that makes a check of the answer.
func question[T comparable](what string, answer func(*job.Plan) T) func(T) move {
	return func(want T) move {
		return func(w *world) {
			p := w.plan()
			if got := answer(p); got != want {
				w.t.Errorf("%s: got %v, want %v; the end is %+v", what, got, want, p.End)
			}
		}
	}
}

// verdictOf is empty if the deploy goes on.
func verdictOf(d *verdict.Decision) verdict.Verdict { return cmp.Or(d, &verdict.Decision{}).Verdict }

func described(p *job.Plan) (out report.Planned) {
	out.Wanted = p.ToBoot()
	p.Describe(&out, p.End == nil)
	p.DescribeReboot(&out)
	return out
}

var (
	is      = question("verdict", func(p *job.Plan) verdict.Verdict { return verdictOf(p.End) })
	goesOn  = is("")
	because = question("cause", func(p *job.Plan) cause.Kind { return p.End.Cause.Kind })
	noNotes = question("notes", func(p *job.Plan) string { return strings.Join(p.Notes.Whole(), "\n") })("")
	actions = question("actions", func(p *job.Plan) string { return fmt.Sprint(p.Actions()) })
	phases  = question("phases after the probe", func(p *job.Plan) string {
		var names []string
		for _, phase := range p.Phases[2:] {
			names = append(names, cmp.Or(phase.Step, phase.Profile, string(phase.Name)))
		}
		return strings.Join(names, " ")
	})
)

func does(list string) move   { return all(goesOn, phases(list)) }
func refused(why string) move { return all(is(verdict.Refused), says(why)) }
func says(text string) move   { return mentions(text, true) }
func omits(text string) move  { return mentions(text, false) }

func mentions(text string, want bool) move {
	return func(w *world) {
		p := w.plan()
		told := fmt.Sprintln(p.Detail, p.Notes.Whole(), p.End, described(p).Warnings.Whole())
		if strings.Contains(told, text) != want {
			w.t.Errorf("mentions %q: want %t in %s", text, want, told)
		}
	}
}
