package fleet

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// operator is somebody who has watched everything that happened to a host, and so knows where a rollback should go. The
// model shares no code with the program, and reads nothing that the program has recorded.
type operator struct {
	// served are the systems that ran and were meant to stay, the present one last.
	served []string
	// rejected are the systems that nobody wants back. True means that deploy-ssh has seen why.
	rejected map[string]bool
	// pending is the target of a rollback that has not set the default. disturbed says that an activation has stopped half-way.
	pending   string
	disturbed bool
	// tried is the system of the last deploy, if that has not become the default, and fallback the default that it left. If
	// the host is back there, the first rollback stays.
	tried, fallback string
}

func (o *operator) present() string { return o.served[len(o.served)-1] }

func (o *operator) serve(system string) {
	delete(o.rejected, system)
	if o.present() != system {
		o.served = append(o.served, system)
	}
	o.pending, o.disturbed = "", false
}

// leave goes back from the host's running and default systems to an earlier one.
func (o *operator) leave(m *hosttest.Machine, to string, seen bool) {
	o.rejected[m.Running] = o.rejected[m.Running] || seen
	if m.SystemProfile == o.present() || !slices.Contains(o.served, m.SystemProfile) { // else a good system was waiting for a reboot
		o.rejected[m.SystemProfile] = o.rejected[m.SystemProfile] || seen
	}
	for slices.Contains(o.served, to) && o.present() != to {
		o.served = o.served[:len(o.served)-1]
	}
	o.serve(to)
}

// target is empty if no system that has served is left.
func (o *operator) target(m *hosttest.Machine) string {
	if o.pending != "" && m.HasGeneration(o.pending) {
		return o.pending
	}
	leavesRunning := m.Running == m.SystemProfile && !o.disturbed && (o.tried == "" || o.tried == m.Running || o.fallback != m.SystemProfile)
	for _, system := range slices.Backward(o.served) {
		_, rejected := o.rejected[system]
		if !rejected && (m.HasGeneration(system) || system == m.Running) && (system != m.Running || !leavesRunning) {
			return system
		}
	}
	return ""
}

// week plays one random history of a host.
type week struct {
	*site
	*operator
	m      *hosttest.Node
	random *rand.Rand
	unused []string
	story  []string
	// unseen counts what other tools and the boot menu have done since deploy-ssh last changed the host. Once two such
	// events have followed each other, the host may no longer show the first one, and blurred is set for good.
	unseen  int
	blurred bool
	// hadGeneration has the systems that had a generation before the present event.
	hadGeneration map[string]bool
}

func (w *week) fresh() string {
	system := w.unused[0]
	w.unused = w.unused[1:]
	return system
}

// run deploys a system that has this flaw during the run. It then lets the host come to rest.
func (w *week) run(system string, flaw hosttest.Flaw, fault *hosttest.Fault, flags func(*Fleet)) report.Result {
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	w.Interrupt = cancel
	w.m.Update(func() { w.m.Flaws, w.m.Fault = map[string]hosttest.Flaw{system: flaw}, fault })
	node := nodemap.Node{Name: "n"}
	f := w.fleetWith(flags)
	if f.Rollback == nil {
		node.Toplevel = storepath.MustParse(system)
	}
	f.Call.Reaches = true
	result := w.apply(ctx, f, []nodemap.Node{node}, nil)[0]
	current := w.m.CurrentResult(result)
	w.m.Update(func() { w.m.Gone, w.m.Killed, w.m.Fault = false, false, nil })
	time.Sleep(time.Hour)
	w.m.Update(func() { w.m.Flaws = nil })
	if result.Verdict != verdict.Refused && result.Verdict != verdict.Unchanged {
		w.unseen, w.tried, w.fallback = 0, "", w.m.SystemProfile
		if f.Rollback == nil && w.m.SystemProfile != system {
			w.tried = system
		}
	}
	w.story[len(w.story)-1] += fmt.Sprintf(" %s: %s", short(system), result.Verdict)
	w.checkStory(cmp.Or(system, w.m.SystemProfile), current)
	return result
}

func (w *week) colleague(wanted string) colleague {
	return colleague{site: w.site, m: w.m, node: nodemap.Node{Name: "n", Toplevel: storepath.MustParse(wanted)}}
}

func (w *week) checkStory(wanted string, r *report.Result) {
	w.colleague(wanted).checkStory(r)
	if w.t.Failed() {
		w.t.Fatal(strings.Join(w.story, "\n"))
	}
}

func short(system string) string { return system[strings.LastIndex(system, "-")+1:] }

// byOthers does something of which deploy-ssh records nothing.
func (w *week) byOthers(do func(*hosttest.Machine)) {
	w.m.Update(func() { do(w.m.Machine) })
	time.Sleep(time.Hour)
	w.checkStory(w.m.SystemProfile, nil)
	w.unseen++
	w.blurred = w.blurred || w.unseen > 1
}

// deploy expects a success.
func (w *week) deploy(system string, flags func(*Fleet)) {
	if r := w.run(system, "", nil, flags); !r.Verdict.Good() {
		w.t.Fatalf("%s: %s\n%s", r.Verdict, r.Reason.Whole(), strings.Join(w.story, "\n"))
	}
}

// rollBack runs a plain rollback, and compares its target with the operator's.
func (w *week) rollBack(goal job.Goal) {
	want, before := w.target(w.m.Machine), &hosttest.Machine{Running: w.m.Running, SystemProfile: w.m.SystemProfile}
	r := w.run("", "", nil, func(f *Fleet) { f.Rollback, f.Goal = &rollback.Request{}, goal })
	guessed := strings.Contains(strings.Join(r.Notes.Whole(), "\n"), "by its number")
	fail := func(problem string) {
		w.t.Fatalf("%s: %s to %q, want %q; %s %q\n%s\n%s", problem, r.Verdict, short(r.Toplevel), short(want), r.Reason.Whole(), r.Notes.Whole(),
			strings.Join(w.story, "\n"), strings.Join(w.m.Changes, "\n"))
	}
	switch {
	case r.Verdict == verdict.Refused && (want == "" || w.blurred):
		return
	case !r.Verdict.Good():
		fail("the rollback failed")
	case r.Toplevel == want:
	case w.rejected[r.Toplevel]:
		fail("it chose a system that is known to be bad")
	case !w.blurred && (want != "" || !guessed):
		fail("it chose another system than the operator")
	default:
		w.blurred = true
	}
	if goal == job.GoalSwitch && (w.m.Running != r.Toplevel || w.m.BootEntry != r.Toplevel) {
		fail("the host doesn't run and boot the target")
	}
	w.story[len(w.story)-1] += " to " + short(r.Toplevel)
	if r.Verdict == verdict.Unchanged {
		if w.m.Running == w.m.SystemProfile {
			w.tried = ""
		}
		return
	}
	w.leave(before, r.Toplevel, true)
	if goal == job.GoalTest && w.m.SystemProfile != r.Toplevel {
		w.pending = r.Toplevel
	}
}

// earlier picks a system that has served before the present one, and still has a generation; empty if there is none.
func (w *week) earlier() (system string, generation int) {
	system = w.served[w.random.IntN(len(w.served))]
	_, rejected := w.rejected[system]
	for _, number := range slices.Sorted(maps.Keys(w.m.Generations)) {
		if w.m.Generations[number] == system && number < w.m.Generation && !rejected && system != w.present() {
			generation = number
		}
	}
	if generation == 0 {
		return "", 0
	}
	return system, generation
}

func withGoal(goal job.Goal) func(*Fleet) { return func(f *Fleet) { f.Goal = goal } }

func onTrial(f *Fleet) { f.Deploy.Reboot, f.Deploy.TrialBoot = when("always"), new(nodemap.TrialAuto) }

// events are what can happen in a week.
var events = map[string]func(*week){
	"deploy": func(w *week) {
		w.deploy(w.fresh(), nil)
		w.serve(w.m.Running)
	},
	"deploy and keep one generation": func(w *week) {
		w.deploy(w.fresh(), func(f *Fleet) { f.Deploy.Keep = new(1) })
		served := slices.Clone(w.served)
		w.serve(w.m.Running)
		for _, system := range slices.Backward(served) {
			if _, rejected := w.rejected[system]; !rejected {
				if !w.blurred && w.hadGeneration[system] && !w.m.HasGeneration(system) {
					w.t.Fatalf("keepGenerations has deleted %s\n%s", short(system), strings.Join(w.story, "\n"))
				}
				break
			}
		}
	},
	"deploy an earlier system again": func(w *week) {
		if system, _ := w.earlier(); system != "" {
			w.deploy(system, nil)
			w.serve(system)
		}
	},
	"deploy with a failing unit": func(w *week) {
		w.run(w.fresh(), hosttest.FlawUnit, nil, nil)
		w.pending = ""
	},
	"deploy that stops early": func(w *week) {
		w.run(w.fresh(), hosttest.FlawEarly, nil, nil)
		w.pending, w.disturbed = "", true
	},
	"deploy that locks us out": func(w *week) {
		w.run(w.fresh(), hosttest.FlawLocksOut, nil, nil)
		w.pending, w.disturbed = "", false // the timer has activated the old system again
	},
	"deploy that is killed": func(w *week) {
		system := w.fresh()
		w.run(system, "", &hosttest.Fault{Kind: hosttest.FaultKill, At: []string{"test", "finalize"}[w.random.IntN(2)], Late: true}, nil)
		w.pending, w.disturbed = "", false
		if w.m.Running == system && w.m.SystemProfile == system {
			w.serve(system)
		}
	},
	"boot": func(w *week) {
		w.deploy(w.fresh(), withGoal(job.GoalBoot))
		w.pending = ""
	},
	"boot an earlier system": func(w *week) {
		if system, _ := w.earlier(); system != "" {
			w.deploy(system, withGoal(job.GoalBoot))
			w.pending = ""
			if w.m.Running == system {
				w.serve(system)
			}
		}
	},
	"rollback with a full /boot, and again": func(w *week) {
		if want := w.target(w.m.Machine); want != "" && want != w.m.BootEntry && !w.blurred {
			before := &hosttest.Machine{Running: w.m.Running, SystemProfile: w.m.SystemProfile}
			w.m.Update(func() { w.m.LoaderFails = true })
			w.run("", "", nil, func(f *Fleet) { f.Rollback = &rollback.Request{} })
			w.m.Update(func() { w.m.LoaderFails = false })
			w.leave(before, want, true)
			w.pending = want
			w.rollBack(job.GoalSwitch)
		}
	},
	"test": func(w *week) {
		w.deploy(w.fresh(), withGoal(job.GoalTest))
		w.pending, w.disturbed = "", false
	},
	"test an earlier system": func(w *week) {
		if system, _ := w.earlier(); system != "" && system != w.m.Running {
			w.deploy(system, withGoal(job.GoalTest))
			w.pending, w.disturbed = "", false
			if w.m.SystemProfile == system {
				w.serve(system)
			}
		}
	},
	"good trial boot": func(w *week) {
		w.deploy(w.fresh(), onTrial)
		w.serve(w.m.Running)
	},
	"failed trial boot": func(w *week) {
		system := w.fresh()
		w.run(system, hosttest.FlawPanics, nil, onTrial)
		w.rejected[system] = true
		w.serve(w.m.Running)
	},
	"rollback":             func(w *week) { w.rollBack(job.GoalSwitch) },
	"rollback again":       func(w *week) { w.rollBack(job.GoalSwitch) },
	"rollback --goal test": func(w *week) { w.rollBack(job.GoalTest) },
	"rollback --goal boot": func(w *week) {
		if !w.disturbed {
			w.rollBack(job.GoalBoot)
		}
	},
	"rollback --to": func(w *week) {
		if system, generation := w.earlier(); system != "" {
			before := &hosttest.Machine{Running: w.m.Running, SystemProfile: w.m.SystemProfile}
			w.deploy(system, func(f *Fleet) { f.Rollback = &rollback.Request{To: generation} })
			w.leave(before, system, true)
		}
	},
	"reboot": func(w *week) {
		w.byOthers((*hosttest.Machine).Reboot)
		w.serve(w.m.Running)
	},
	"boot menu": func(w *week) {
		if system, _ := w.earlier(); system != "" && system != w.m.SystemProfile {
			w.byOthers(func(m *hosttest.Machine) {
				entry := m.BootEntry
				m.BootEntry = system
				m.Reboot()
				m.BootEntry = entry
			})
			w.rejected[w.present()] = false
			w.leave(&hosttest.Machine{Running: w.m.SystemProfile, SystemProfile: w.m.SystemProfile}, system, false)
		}
	},
	"nixos-rebuild switch": func(w *week) {
		system := w.fresh()
		w.byOthers(func(m *hosttest.Machine) {
			m.SetProfile(system, 0)
			m.BootEntry = system
			m.SetRunning(system)
		})
		w.serve(system)
	},
	"nixos-rebuild boot": func(w *week) {
		system := w.fresh()
		w.byOthers(func(m *hosttest.Machine) {
			m.SetProfile(system, 0)
			m.BootEntry = system
		})
	},
	"nixos-rebuild switch --rollback": func(w *week) {
		if system, generation := w.earlier(); system != "" && w.m.Running == w.m.SystemProfile && w.pending == "" && !w.disturbed {
			w.leave(w.m.Machine, system, false)
			w.byOthers(func(m *hosttest.Machine) {
				m.SetProfile(system, generation)
				m.BootEntry = system
				m.SetRunning(system)
			})
		}
	},
	"delete a generation": func(w *week) {
		numbers := slices.Sorted(maps.Keys(w.m.Generations))
		if number := numbers[w.random.IntN(len(numbers))]; number != w.m.Generation {
			w.m.Update(func() { delete(w.m.Generations, number) })
		}
	},
}

// TestRandomHistories compares the target of each rollback with what an operator would choose who has seen everything.
func TestRandomHistories(t *testing.T) {
	t.Parallel()
	const length = 10
	var systems []string
	for i := range length + 2 {
		systems = append(systems, hosttest.WriteSystem(t, fmt.Sprint("s", i)))
	}
	names := slices.Sorted(maps.Keys(events))
	// These have rare sequences: the boot menu after a failed trial boot, a staged system that another tool replaces, and
	// a booted system whose first generation is gone.
	seeds := []uint64{95, 344, 941, 4047}
	for seed := range uint64(historiesToPlay()) {
		seeds = append(seeds, seed)
	}
	slices.Sort(seeds)
	for _, seed := range slices.Compact(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			playWithEachRepair(t, func(t *testing.T, repair func(colleague)) {
				w := &week{site: newSite(t), random: rand.New(rand.NewPCG(seed+tooltest.Seed(t), 71)), unused: systems[1:]}
				w.operator = &operator{served: []string{systems[0]}, rejected: map[string]bool{}}
				w.m = w.Add("n")
				w.m.StartsNewest = seed%3 == 1
				w.m.Generations, w.m.Generation, w.m.RebootTime = map[int]string{}, 1, 20*time.Second
				w.m.Running, w.m.SystemProfile, w.m.BootEntry, w.m.Booted = systems[0], systems[0], systems[0], systems[0]
				w.m.Update(func() { w.m.TouchLink(&w.m.BootedLink) })
				for i := range length + 2 {
					name := names[w.random.IntN(len(names))]
					if i >= length {
						name = "rollback"
					}
					w.story = append(w.story, name)
					w.hadGeneration = map[string]bool{}
					w.m.Update(func() {
						for _, system := range w.m.Generations {
							w.hadGeneration[system] = true
						}
					})
					events[name](w)
				}
				w.story = append(w.story, "deploy with a failing unit")
				w.run(systems[length+1], hosttest.FlawUnit, nil, nil)
				repair(w.colleague(systems[length+1]))
			})
		})
	}
}

// historiesToPlay is HISTORIES, for a longer search.
func historiesToPlay() int {
	if n, err := strconv.Atoi(os.Getenv("HISTORIES")); err == nil {
		return n
	}
	return int(tooltest.Cases(60))
}
