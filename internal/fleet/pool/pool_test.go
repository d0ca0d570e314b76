package pool

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const x86, arm = "x86_64-linux", "aarch64-linux"

var errDown = errors.New("down")

func machine(name, platform string, capacity int, extra ...string) *Machine {
	return &Machine{Name: name, Abilities: Abilities{Platform: platform, Capacity: capacity, ExtraPlatforms: extra}}
}

func jobsOn(count int, platform string, machines ...*Machine) []*Job {
	var jobs []*Job
	for i := range count {
		jobs = append(jobs, &Job{Name: fmt.Sprint("n", i), Platform: platform, Machines: machines})
	}
	return jobs
}

// run returns the name of the machine that has finished each job, or "-".
func run(ctx context.Context, jobs []*Job, work func(*Machine, []*Job) Result) string {
	Pool{
		Work:  func(_ context.Context, m *Machine, batch []*Job) Result { return work(m, batch) },
		Moved: func(*Job, *Machine, *Machine) {},
	}.Run(ctx, jobs)
	var names []string
	for _, j := range jobs {
		name := "-"
		if j.DoneBy != nil {
			name = j.DoneBy.Name
		}
		names = append(names, name)
	}
	return strings.Join(names, "")
}

func TestSharing(t *testing.T) {
	for name, tt := range map[string]struct {
		jobs func(a, b, e, r *Machine) []*Job
		want string
	}{
		"by capacity":             {func(a, b, _, _ *Machine) []*Job { return jobsOn(8, x86, a, b) }, "bbabbbab"},
		"one job on the largest":  {func(a, b, _, _ *Machine) []*Job { return jobsOn(1, x86, a, b) }, "b"},
		"native before emulated":  {func(a, _, e, r *Machine) []*Job { return jobsOn(3, arm, a, e, r) }, "rrr"},
		"emulated before nothing": {func(_, b, e, _ *Machine) []*Job { return jobsOn(2, arm, b, e) }, "ee"},
		"nobody has the platform": {func(a, b, _, _ *Machine) []*Job { return jobsOn(1, arm, a, b) }, "b"},
		"jobs without a choice count first": {func(a, _, e, _ *Machine) []*Job {
			return append(jobsOn(2, x86, a, e), jobsOn(2, arm, a, e)...)
		}, "aaee"},
		"a finished system stays and costs nothing": {func(a, _, e, _ *Machine) []*Job {
			jobs := jobsOn(3, x86, e, a)
			jobs[0].Ready, jobs[1].Ready = []*Machine{e}, []*Machine{e}
			return jobs
		}, "eee"},
		"one is down": {func(a, b, _, _ *Machine) []*Job {
			b.Failure = errDown
			return append(jobsOn(2, x86, a, b), jobsOn(1, x86, b)...)
		}, "aa-"},
	} {
		jobs := tt.jobs(machine("a", x86, 2), machine("b", x86, 6), machine("e", x86, 2, arm), machine("r", arm, 1))
		if got := run(t.Context(), jobs, func(*Machine, []*Job) Result { return Result{} }); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestTakeover(t *testing.T) {
	for name, tt := range map[string]struct {
		// first is what machine a does with its batch.
		first       func(batch []*Job) Result
		interrupted bool
		want        string
	}{
		"it dies":             {func([]*Job) Result { return Result{Failure: errDown} }, false, "bb"},
		"its time is up":      {func([]*Job) Result { return Result{Failure: errDown, Final: true} }, false, "--"},
		"the run is stopped":  {func([]*Job) Result { return Result{Failure: errDown} }, true, "--"},
		"it lacks a feature":  {func(b []*Job) Result { return Result{Unsuited: map[*Job]string{b[1]: ""}} }, false, "ab"},
		"it lacks a platform": {func(b []*Job) Result { return Result{Unsuited: map[*Job]string{b[1]: arm}} }, false, "ar"},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		a := machine("a", x86, 64)
		got := run(ctx, jobsOn(2, "", a, machine("b", x86, 8), machine("r", arm, 1)), func(m *Machine, batch []*Job) Result {
			if tt.interrupted {
				cancel()
			}
			if m == a {
				return tt.first(batch)
			}
			return Result{}
		})
		cancel()
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// However machines die, a job ends on a working machine of its platform if it has one, and no machine gets it twice.
func TestRandomFailures(t *testing.T) {
	first := tooltest.Seed(t)
	for seed := first; seed < first+500; seed++ {
		random, platforms := rand.New(rand.NewPCG(seed, 0)), []string{x86, arm}
		var machines []*Machine
		lives := map[*Machine]int{} // how many batches a machine survives
		for i := range 1 + random.IntN(5) {
			m := machine(fmt.Sprint(i), platforms[random.IntN(2)], 1+random.IntN(8))
			machines, lives[m] = append(machines, m), []int{0, 1, 2, 1000}[random.IntN(4)]
		}
		jobs, needs := jobsOn(1+random.IntN(12), ""), map[*Job]string{}
		for _, j := range jobs {
			j.Machines, needs[j] = machines[random.IntN(len(machines)):], platforms[random.IntN(2)]
		}
		var mu sync.Mutex
		given := map[string]bool{}
		run(t.Context(), jobs, func(m *Machine, batch []*Job) Result {
			mu.Lock()
			defer mu.Unlock()
			r := Result{Unsuited: map[*Job]string{}}
			for _, j := range batch {
				if given[m.Name+j.Name] || lives[m] < 0 || !slices.Contains(j.Machines, m) {
					t.Errorf("seed %d: machine %s must not get %s", seed, m.Name, j.Name)
				}
				given[m.Name+j.Name] = true
				if needs[j] != m.Platform {
					r.Unsuited[j] = needs[j]
				}
			}
			lives[m]--
			if lives[m] < 0 {
				r.Failure = errDown
			}
			return r
		})
		for _, j := range jobs {
			able := func(m *Machine) bool { return m != nil && m.Failure == nil && m.Platform == needs[j] }
			if slices.ContainsFunc(j.Machines, able) && !able(j.DoneBy) {
				t.Errorf("seed %d: %s ended on %+v", seed, j.Name, j.DoneBy)
			}
		}
	}
}

func TestAbilities(t *testing.T) {
	tooltest.CheckScript(t, "abilities", AbilitiesScript)
	const common = "extra-platforms = aarch64-linux i686-linux\nsystem = x86_64-linux\nprocessors = 16\n"
	for more, capacity := range map[string]int{
		"cores = 0\nmax-jobs = 1\nmemory = 65000000\n": 16,
		"cores = 0\nmax-jobs = 16\nmemory = 3900000\n": 4,
		"cores = 2\nmax-jobs = 3\nmemory = 65000000\n": 6,
		"cores = 2\nmax-jobs = 0\n":                    1,
		"cores = 2\nmax-jobs = auto\n":                 16,
	} {
		got, err := ParseAbilities(common + more)
		if diff := cmp.Diff(Abilities{x86, []string{arm, "i686-linux"}, capacity}, got); err != nil || diff != "" {
			t.Errorf("%q: %v %s", more, err, diff)
		}
	}
	if got, err := ParseAbilities("processors = 4\n"); err == nil {
		t.Errorf("accepted an answer without a platform: %+v", got)
	}
}
