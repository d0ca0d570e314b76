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

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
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
func (o *operator) leave(m *machine, to string, seen bool) {
	o.rejected[m.runs] = o.rejected[m.runs] || seen
	if m.profile == o.present() || !slices.Contains(o.served, m.profile) { // else a good system was waiting for a reboot
		o.rejected[m.profile] = o.rejected[m.profile] || seen
	}
	for slices.Contains(o.served, to) && o.present() != to {
		o.served = o.served[:len(o.served)-1]
	}
	o.serve(to)
}

// target is empty if no system that has served is left.
func (o *operator) target(m *machine) string {
	if o.pending != "" && m.hasGeneration(o.pending) {
		return o.pending
	}
	leavesRunning := m.runs == m.profile && !o.disturbed && (o.tried == "" || o.tried == m.runs || o.fallback != m.profile)
	for _, system := range slices.Backward(o.served) {
		_, rejected := o.rejected[system]
		if !rejected && (m.hasGeneration(system) || system == m.runs) && (system != m.runs || !leavesRunning) {
			return system
		}
	}
	return ""
}

func (m *machine) hasGeneration(system string) bool {
	return slices.Contains(slices.Collect(maps.Values(m.generations)), system)
}

// week plays one random history of a host.
type week struct {
	*site
	*operator
	m      *member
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
func (w *week) run(system string, flaw systemFlaw, fault *hostFault, flags func(*Fleet)) report.Result {
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	w.interrupt = cancel
	w.m.touch(func() { w.m.flaws, w.m.fault = map[string]systemFlaw{system: flaw}, fault })
	node := nodemap.Node{Name: "n"}
	f := w.fleetWith(flags)
	if f.Rollback == nil {
		node.Toplevel = storepath.MustParse(system)
	}
	f.Call.Reaches = true
	result := w.apply(ctx, f, []nodemap.Node{node}, nil)[0]
	current := w.m.stillTrue(result)
	w.m.touch(func() { w.m.gone, w.m.killed, w.m.fault = false, false, nil })
	time.Sleep(time.Hour)
	w.m.touch(func() { w.m.flaws = nil })
	if result.Verdict != verdict.Refused && result.Verdict != verdict.Unchanged {
		w.unseen, w.tried, w.fallback = 0, "", w.m.profile
		if f.Rollback == nil && w.m.profile != system {
			w.tried = system
		}
	}
	w.story[len(w.story)-1] += fmt.Sprintf(" %s: %s", short(system), result.Verdict)
	w.checkStory(cmp.Or(system, w.m.profile), current)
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
func (w *week) byOthers(do func(*machine)) {
	w.m.touch(func() { do(w.m.machine) })
	time.Sleep(time.Hour)
	w.checkStory(w.m.profile, nil)
	w.unseen++
	w.blurred = w.blurred || w.unseen > 1
}

// deploy expects a success.
func (w *week) deploy(system string, flags func(*Fleet)) {
	if r := w.run(system, "", nil, flags); !r.Verdict.Good() {
		w.t.Fatalf("%s: %s\n%s", r.Verdict, r.Reason, strings.Join(w.story, "\n"))
	}
}

// rollBack runs a plain rollback, and compares its target with the operator's.
func (w *week) rollBack(goal job.Goal) {
	want, before := w.target(w.m.machine), &machine{runs: w.m.runs, profile: w.m.profile}
	r := w.run("", "", nil, func(f *Fleet) { f.Rollback, f.Goal = &job.Rollback{}, goal })
	guessed := strings.Contains(strings.Join(r.Notes, "\n"), "by its number")
	fail := func(problem string) {
		w.t.Fatalf("%s: %s to %q, want %q; %s %q\n%s\n%s", problem, r.Verdict, short(r.Toplevel), short(want), r.Reason, r.Notes,
			strings.Join(w.story, "\n"), strings.Join(w.m.changes, "\n"))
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
	if goal == job.GoalSwitch && (w.m.runs != r.Toplevel || w.m.boots != r.Toplevel) {
		fail("the host doesn't run and boot the target")
	}
	w.story[len(w.story)-1] += " to " + short(r.Toplevel)
	if r.Verdict == verdict.Unchanged {
		if w.m.runs == w.m.profile {
			w.tried = ""
		}
		return
	}
	w.leave(before, r.Toplevel, true)
	if goal == job.GoalTest && w.m.profile != r.Toplevel {
		w.pending = r.Toplevel
	}
}

// earlier picks a system that has served before the present one, and still has a generation; empty if there is none.
func (w *week) earlier() (system string, generation int) {
	system = w.served[w.random.IntN(len(w.served))]
	_, rejected := w.rejected[system]
	for _, number := range slices.Sorted(maps.Keys(w.m.generations)) {
		if w.m.generations[number] == system && number < w.m.generation && !rejected && system != w.present() {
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
		w.serve(w.m.runs)
	},
	"deploy and keep one generation": func(w *week) {
		w.deploy(w.fresh(), func(f *Fleet) { f.Deploy.Keep = new(1) })
		served := slices.Clone(w.served)
		w.serve(w.m.runs)
		for _, system := range slices.Backward(served) {
			if _, rejected := w.rejected[system]; !rejected {
				if !w.blurred && w.hadGeneration[system] && !w.m.hasGeneration(system) {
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
		w.run(w.fresh(), flawUnit, nil, nil)
		w.pending = ""
	},
	"deploy that stops early": func(w *week) {
		w.run(w.fresh(), flawEarly, nil, nil)
		w.pending, w.disturbed = "", true
	},
	"deploy that locks us out": func(w *week) {
		w.run(w.fresh(), flawLocksOut, nil, nil)
		w.pending, w.disturbed = "", false // the timer has activated the old system again
	},
	"deploy that is killed": func(w *week) {
		system := w.fresh()
		w.run(system, "", &hostFault{kind: faultKill, at: []string{"test", "finalize"}[w.random.IntN(2)], late: true}, nil)
		w.pending, w.disturbed = "", false
		if w.m.runs == system && w.m.profile == system {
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
			if w.m.runs == system {
				w.serve(system)
			}
		}
	},
	"rollback with a full /boot, and again": func(w *week) {
		if want := w.target(w.m.machine); want != "" && want != w.m.boots && !w.blurred {
			before := &machine{runs: w.m.runs, profile: w.m.profile}
			w.m.touch(func() { w.m.loaderFails = true })
			w.run("", "", nil, func(f *Fleet) { f.Rollback = &job.Rollback{} })
			w.m.touch(func() { w.m.loaderFails = false })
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
		if system, _ := w.earlier(); system != "" && system != w.m.runs {
			w.deploy(system, withGoal(job.GoalTest))
			w.pending, w.disturbed = "", false
			if w.m.profile == system {
				w.serve(system)
			}
		}
	},
	"good trial boot": func(w *week) {
		w.deploy(w.fresh(), onTrial)
		w.serve(w.m.runs)
	},
	"failed trial boot": func(w *week) {
		system := w.fresh()
		w.run(system, flawPanics, nil, onTrial)
		w.rejected[system] = true
		w.serve(w.m.runs)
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
			before := &machine{runs: w.m.runs, profile: w.m.profile}
			w.deploy(system, func(f *Fleet) { f.Rollback = &job.Rollback{To: generation} })
			w.leave(before, system, true)
		}
	},
	"reboot": func(w *week) {
		w.byOthers((*machine).reboot)
		w.serve(w.m.runs)
	},
	"boot menu": func(w *week) {
		if system, _ := w.earlier(); system != "" && system != w.m.profile {
			w.byOthers(func(m *machine) {
				entry := m.boots
				m.boots = system
				m.reboot()
				m.boots = entry
			})
			w.rejected[w.present()] = false
			w.leave(&machine{runs: w.m.profile, profile: w.m.profile}, system, false)
		}
	},
	"nixos-rebuild switch": func(w *week) {
		system := w.fresh()
		w.byOthers(func(m *machine) {
			m.install(system, 0)
			m.boots = system
			m.enter(system)
		})
		w.serve(system)
	},
	"nixos-rebuild boot": func(w *week) {
		system := w.fresh()
		w.byOthers(func(m *machine) {
			m.install(system, 0)
			m.boots = system
		})
	},
	"nixos-rebuild switch --rollback": func(w *week) {
		if system, generation := w.earlier(); system != "" && w.m.runs == w.m.profile && w.pending == "" && !w.disturbed {
			w.leave(w.m.machine, system, false)
			w.byOthers(func(m *machine) {
				m.install(system, generation)
				m.boots = system
				m.enter(system)
			})
		}
	},
	"delete a generation": func(w *week) {
		numbers := slices.Sorted(maps.Keys(w.m.generations))
		if number := numbers[w.random.IntN(len(numbers))]; number != w.m.generation {
			w.m.touch(func() { delete(w.m.generations, number) })
		}
	},
}

// TestRandomHistories compares the target of each rollback with what an operator would choose who has seen everything.
func TestRandomHistories(t *testing.T) {
	t.Parallel()
	const length = 10
	var systems []string
	for i := range length + 2 {
		systems = append(systems, system(t, fmt.Sprint("s", i)))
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
				w.m = w.add("n")
				w.m.generations, w.m.generation, w.m.restarts = map[int]string{}, 1, 20*time.Second
				w.m.runs, w.m.profile, w.m.boots, w.m.booted = systems[0], systems[0], systems[0], systems[0]
				w.m.touch(func() { w.m.touchLink(&w.m.bootedLink) })
				for i := range length + 2 {
					name := names[w.random.IntN(len(names))]
					if i >= length {
						name = "rollback"
					}
					w.story = append(w.story, name)
					w.hadGeneration = map[string]bool{}
					w.m.touch(func() {
						for _, system := range w.m.generations {
							w.hadGeneration[system] = true
						}
					})
					events[name](w)
				}
				w.story = append(w.story, "deploy with a failing unit")
				w.run(systems[length+1], flawUnit, nil, nil)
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
