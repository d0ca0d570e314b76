// Package fleet takes all nodes of a run through their jobs: which one goes when, how many at once, and when to stop.
// Package deploy does the job of each.
package fleet

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/tocommit"
)

// Fleet is how a verb treats the nodes of a map.
type Fleet struct {
	job.Options
	session.Rules
	deploy.Tools
	// Identities say how to connect to each node, by name. All were checked before the first
	// connection. A node that didn't evaluate has none.
	Identities map[string]*ssh.Identity
	// Outdated says why the applied plan no longer counts for a node, by its name. Its host is not contacted.
	Outdated map[string]string
	// Offline is what [Fleet.FindOffline] has found; nil if nobody has looked yet.
	Offline Offline
	// Rollout says how many nodes go at once, and when no more start.
	Rollout rollout.Policy
	// Replicas is nil unless a limit of rollout.maxUnavailable applies to a node of the run.
	Replicas *Replicas
	// FailedLate, if not nil, finds the late failure of a node in the reports, for a host that has no record of its watch.
	FailedLate func(node string) *report.LateFailure
	// Lockout, if not nil, finds the result of an earlier deploy that may have cut a node's host off. It has no verdict if there is none.
	Lockout func(node string) report.Result
	// MayHaveForgotten, if not nil, reports whether the deployer may have lost the report that Lockout would find.
	MayHaveForgotten func(node string) bool
	// RecordsOfOthers, if not nil, reads the hosts that a rollback to a commit has not selected.
	RecordsOfOthers func() []tocommit.Records
	// Evaluation is nil unless other machines evaluate systems.
	Evaluation *Evaluation
	// Emit receives the records, one at a time and in order.
	Emit func(report.Record)

	elsewhere map[string]*deploy.Elsewhere // the systems of build hosts, by node; see [Fleet.BuildOn]
	unusable  map[string]*cause.Failure    // why hosts could not evaluate their own systems, by node
	foretold  map[string]*verdict.Decision // how nodes fail, by name; see [Fleet.Preview] and [Fleet.WatchRefusals]
	holds     map[string]*rollout.Hold     // why the limits keep nodes from starting, by name; see [Fleet.Preview]
	emitting  sync.Mutex                   // held while Emit works
	changed   atomic.Int64                 // how many hosts the run has written to and is done with
}

// task is the job of a node, with its place in a run.
type task struct {
	*deploy.Worker
	job job.Job
	// position is its place in the list, and place that among the nodes that the rollout counts, both from 0.
	position, place int
	// isCanary says that its failure stops the rollout, and isSought that it is probed ahead in search of canaries.
	isCanary, isSought bool
	// isRepair says that it only gets missing secrets, so that it tests nothing and no stop rule holds it back.
	isRepair bool
	// isUnwell says that its failure holds back no other node; see [record.Outcome.IsOnlyUnwell]. It is set before result.
	isUnwell bool
	// foregone, if not nil, is how it ends without being contacted.
	foregone *verdict.Decision
	// awaits are the nodes that must end first.
	awaits []*task
	// result is nil until it has ended. [Run.mu] guards it.
	result *report.Result
	// handover is nil unless its steps have acted, or may be acting. [Run.mu] guards it.
	handover *record.Handover
	// lifetime ends its work ahead of its turn.
	lifetime context.Context
	release  context.CancelFunc
	ahead
	turn
	watch
}

// tasks resolves the job of each node.
func (f *Fleet) tasks(ctx context.Context, nodes []nodemap.Node, goal job.Goal) []*task {
	targets := make([]session.Target, len(nodes))
	for i, node := range nodes {
		targets[i] = session.Target{Node: node, Identity: f.Identities[node.Name], FirstTry: f.Offline == nil, Patience: f.Limits.Reconnect}
		if then := f.Planned[node.Name].Now; then != nil {
			targets[i].Planned = then.MachineID
		}
	}
	all := make([]*task, len(nodes))
	for i, s := range f.Sessions(targets...) {
		j := f.job(s.Node, goal)
		all[i] = &task{Worker: deploy.New(j, s, &f.Tools, f.elsewhere[s.Node.Name], f.emit), job: j, position: i, ahead: newAhead()}
		all[i].lifetime, all[i].release = context.WithCancel(ctx)
	}
	return all
}

func (f *Fleet) job(node nodemap.Node, goal job.Goal) job.Job {
	options, id := f.Options, f.Identities[node.Name]
	options.Goal = goal
	j := job.New(options, node, id != nil && id.Here != nil)
	j.Lockstep = f.Rollout.Chosen() == rollout.Lockstep
	j.BuildsOnHost = f.BuildThere != nil && j.Policy.Supplies && node.BuildsOnHost(f.Deploy)
	if e := f.elsewhere[node.Name]; e != nil {
		j.BuildHost, j.BuildsOnHost = e.On.Name, false
	}
	return j
}

// foregone is how a job ends without contact to its host; nil if it needs that. contacted, if not nil, has the nodes that
// are contacted, by the first node of the list with their address.
func (f *Fleet) foregone(j job.Job, unbuilt error, contacted map[string]string) *verdict.Decision {
	name := j.Node.Name
	if failure := f.unusable[name]; failure != nil {
		return record.New(j).Would(record.Failed{Failure: failure})
	}
	p := job.Preamble{Unbuilt: unbuilt, Offline: f.Offline[name], Outdated: f.Outdated[name]}
	if e := f.elsewhere[name]; e != nil && unbuilt == nil {
		p.Unbuilt, p.Elsewhere = e.Err, true
	}
	address := name
	if id := f.Identities[name]; id != nil {
		address = cmp.Or(id.SameAddressAs, name)
	}
	if f.Rollout.Chosen() == rollout.Parallel { // one at a time, the first of the list has the machine
		p.AddressOf = contacted[address]
	}
	end := cmp.Or(f.foretold[name], j.Foregone(p))
	if end == nil && contacted != nil {
		contacted[address] = name
	}
	return end
}

func (f *Fleet) emit(r report.Record) {
	f.emitting.Lock()
	defer f.emitting.Unlock()
	f.Emit(r)
}

// policy is that of the run's jobs.
func (f *Fleet) policy() job.Policy { return job.PolicyOf(f.Options) }
