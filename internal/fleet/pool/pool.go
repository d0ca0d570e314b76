// Package pool shares the nodes of a run among build hosts, and moves them when a build host fails.
//
// The nodes are divided in advance, not handed out one at a time. Systems have most of their derivations in common, so
// one call of Nix for all nodes of a machine is much cheaper than a call for each.
package pool

import (
	"context"
	"slices"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Machine is a build host.
type Machine struct {
	Name string
	Abilities
	// Failure is why the machine gets no more jobs; nil while it works.
	Failure error

	// load counts its unfinished jobs, including those in queue.
	load  int
	queue []*Job
	busy  bool
}

// Job is the work on one node's system.
type Job struct {
	Name string
	// Machines are those that may get the job, in the user's order.
	Machines []*Machine
	// Platform is empty if it isn't known yet.
	Platform string
	// Ready are the machines that have the result from an earlier run.
	Ready []*Machine
	// DoneBy is the last machine that has finished the job, whatever the result; nil if none has.
	DoneBy *Machine

	tried []*Machine
}

// Result is what a machine has made of a batch of jobs.
type Result struct {
	// Failure means that the machine has failed, and has finished none of the jobs.
	Failure error
	// Final keeps the jobs from moving after a failure.
	Final bool
	// Unsuited has the jobs that failed for a reason that another machine may not have. The value is the platform that
	// the job has turned out to need, or empty.
	Unsuited map[*Job]string
}

// Pool runs jobs on machines.
type Pool struct {
	// Work runs a batch of jobs. Calls for different machines overlap.
	Work func(context.Context, *Machine, []*Job) Result
	// Moved reports that a job goes to another machine.
	Moved func(job *Job, from, to *Machine)
}

// Run returns when each job is finished or has no machine left. No machine gets a job twice, even in a later call.
func (p Pool) Run(ctx context.Context, jobs []*Job) {
	type batch struct {
		machine *Machine
		jobs    []*Job
		result  Result
	}
	machines := lists.Distinct(lists.Map(jobs, func(j *Job) []*Machine { return j.Machines })...)
	ended := make(chan batch, len(machines))
	var working conc.WaitGroup
	defer working.Wait()
	p.assign(jobs)
	for {
		for _, m := range machines {
			if m.busy || len(m.queue) == 0 {
				continue
			}
			b := batch{machine: m, jobs: m.queue, result: Result{Failure: context.Canceled, Final: true}}
			m.busy, m.queue = true, nil
			working.Go(func() {
				defer func() { ended <- b }() // also after a panic, which Wait passes on
				b.result = p.Work(ctx, m, b.jobs)
			})
		}
		if !slices.ContainsFunc(machines, func(m *Machine) bool { return m.busy }) {
			return
		}
		b := <-ended
		again := b.machine.finish(b.jobs, b.result, jobs)
		if ctx.Err() == nil && !b.result.Final {
			p.assign(again)
		}
	}
}

// finish records the result of a batch, and returns those of all jobs that should try another machine.
func (m *Machine) finish(batch []*Job, r Result, all []*Job) (again []*Job) {
	m.busy = false
	if r.Failure != nil {
		m.Failure, m.queue, m.load = r.Failure, nil, 0
		// What it has built in earlier batches is out of reach too.
		return lists.Filter(all, func(j *Job) bool { return j.latest() == m })
	}
	for _, j := range batch {
		m.load -= j.cost(m)
		j.DoneBy = m
		platform, unsuited := r.Unsuited[j]
		if platform != "" {
			j.Platform = platform
		}
		if unsuited {
			again = append(again, j)
		}
	}
	return again
}

// latest is the last machine that has been given the job; nil if none has.
func (j *Job) latest() *Machine {
	if len(j.tried) == 0 {
		return nil
	}
	return j.tried[len(j.tried)-1]
}

// assign puts each job in the queue of its best machine. Jobs with fewer machines to choose from go first, so that the
// others can even out the load.
func (p Pool) assign(jobs []*Job) {
	jobs = slices.Clone(jobs)
	slices.SortStableFunc(jobs, func(a, b *Job) int { return len(a.choices()) - len(b.choices()) })
	for _, j := range jobs {
		choices := j.choices()
		if len(choices) == 0 {
			continue
		}
		m := slices.MinFunc(choices, byLoad)
		if from := j.latest(); from != nil {
			p.Moved(j, from, m)
		}
		j.tried = append(j.tried, m)
		m.queue = append(m.queue, j)
		m.load += j.cost(m)
	}
}

// cost is what a job adds to the load of a machine.
func (j *Job) cost(m *Machine) int {
	if slices.Contains(j.Ready, m) {
		return 0
	}
	return 1
}

// choices returns the machines that suit a job best, among those that work and haven't had it.
func (j *Job) choices() []*Machine {
	left := slices.DeleteFunc(slices.Clone(j.Machines), func(m *Machine) bool {
		return m.Failure != nil || slices.Contains(j.tried, m)
	})
	for _, suits := range []func(*Machine) bool{
		func(m *Machine) bool { return slices.Contains(j.Ready, m) },
		func(m *Machine) bool { return j.Platform != "" && m.Platform == j.Platform },
		func(m *Machine) bool { return m.Builds(j.Platform) },
	} {
		if found := lists.Filter(left, suits); len(found) > 0 {
			return found
		}
	}
	// Any machine may have builders of its own, or find the system in a binary cache.
	return left
}

// byLoad orders machines by the jobs that each would have per unit of capacity, if it got one more.
func byLoad(a, b *Machine) int {
	return (a.load+1)*max(1, b.Capacity) - (b.load+1)*max(1, a.Capacity)
}
