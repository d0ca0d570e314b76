package fleet

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/pool"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// BuildHost is a machine that builds the systems of some nodes.
type BuildHost struct {
	// Node and Identity are the way there. The login user builds, and does not become root.
	Node     nodemap.Node
	Identity *ssh.Identity
	// Relay keeps the hosts from logging in there.
	Relay bool
}

// BuildOrder asks for a node's system on one of some build hosts. A system without a derivation must already be there.
type BuildOrder struct {
	Node nodemap.Node
	// Hosts are the names of the build hosts.
	Hosts []string
}

// BuildOn has build hosts build side by side, before [Fleet.Run] or [Fleet.StartPlan], in which the nodes get their
// closures from there or end as build-failed. It returns the nodes with the systems that were evaluated there. Gc roots
// protect the systems until release is called, which returns what could not be cleaned up.
func (f *Fleet) BuildOn(ctx context.Context, hosts []BuildHost, orders []BuildOrder, how closure.Build) (nodes []nodemap.Node, release func() error) {
	t := f.newTeam(hosts, orders, how)
	began := time.Now()
	if !t.onlyEvaluates() {
		t.say(report.Progress{Begins: true})
	}
	sideBySide(t.members, len(t.members), func(m *teammate) { t.open(ctx, m) })
	for _, j := range t.jobs {
		t.recall(j)
	}
	t.pool().Run(ctx, t.jobs)
	for _, m := range t.members {
		t.report(m, began)
	}
	if f.elsewhere == nil {
		f.elsewhere = map[string]*deploy.Elsewhere{}
	}
	for _, j := range t.jobs {
		m, o := t.result(j)
		if t.onlyEvaluates() {
			if o.Err != nil {
				o.Node.EvalError = fmt.Sprintf("could not evaluate on the build host %s: %s", cause.Of(o.Err).Subject, o.Err)
			}
			nodes = append(nodes, o.Node)
			continue
		}
		e := &deploy.Elsewhere{On: m.store, System: o.System, Err: o.Err}
		if len(j.Machines) > 1 {
			e.Replace = func(ctx context.Context) (*closure.BuildHost, error) { return t.replace(ctx, j, o.Node) }
		} else {
			e.Err = explainRefusedRoot(o.Err, m.Node, o.Node)
		}
		f.elsewhere[j.Name] = e
		nodes = append(nodes, o.Node)
	}
	return nodes, func() error { return t.release(ctx) }
}

// team is the build hosts of a run.
type team struct {
	run     *Fleet
	how     closure.Build
	members []*teammate
	jobs    []*pool.Job
	// nodes are as they were ordered, by name.
	nodes map[string]nodemap.Node
	// replacing has an element while a build host is replaced during the copies.
	replacing chan struct{}
}

// teammate is a build host with its part in a team.
type teammate struct {
	*builder
	machine *pool.Machine
	// shared are its jobs that another machine could do too, and only is set if it has any others.
	shared []*pool.Job
	only   bool
	// ready has the nodes whose systems it had before the run, and outcomes those that it has worked on.
	ready    map[string]bool
	outcomes map[string]outcome
	notes    []string
	// ended is when it last finished something.
	ended time.Time

	giving sync.Mutex // guards lost
	// lost is why we have given up on connecting again.
	lost error
}

func (f *Fleet) newTeam(hosts []BuildHost, orders []BuildOrder, how closure.Build) *team {
	t := &team{run: f, how: how, nodes: map[string]nodemap.Node{}, replacing: make(chan struct{}, 1)}
	byName := map[string]*teammate{}
	for _, h := range hosts {
		// It is no rival of the nodes, though it may be the machine of one.
		s := session.Rules{RequirePins: f.RequirePins}.Sessions(session.Target{Node: h.Node, Identity: h.Identity, Patience: f.Limits.Reconnect})[0]
		m := &teammate{
			builder: &builder{BuildHost: h, run: f, session: s}, machine: &pool.Machine{Name: h.Node.Name},
			ready: map[string]bool{}, outcomes: map[string]outcome{},
		}
		m.store = &closure.BuildHost{Name: h.Node.Name, Host: m}
		t.members, byName[h.Node.Name] = append(t.members, m), m
	}
	for _, o := range orders {
		j := &pool.Job{Name: o.Node.Name, Platform: platformOf(o.Node)}
		for _, name := range o.Hosts {
			m := byName[name]
			j.Machines = append(j.Machines, m.machine)
			if len(o.Hosts) > 1 {
				m.shared = append(m.shared, j)
			} else {
				m.only = true
			}
		}
		t.jobs, t.nodes[j.Name] = append(t.jobs, j), o.Node
	}
	return t
}

// platformOf is the platform that builds a node's system, or else its first profile; empty if that isn't known.
func platformOf(n nodemap.Node) string {
	if n.System == "" && len(n.Profiles) > 0 {
		return n.Profiles[0].System
	}
	return n.System
}

func (t *team) member(machine *pool.Machine) *teammate {
	return t.members[slices.IndexFunc(t.members, func(m *teammate) bool { return m.machine == machine })]
}

// open logs in to a build host. Where there is a choice of machines, it also asks what this one can do and already has.
func (t *team) open(ctx context.Context, m *teammate) {
	var err error
	m.notes, err = m.login(ctx)
	if err == nil && len(m.shared) > 0 {
		m.machine.Abilities, err = m.abilities(ctx)
	}
	if err == nil && len(m.shared) > 0 {
		err = t.findReady(ctx, m)
	}
	m.machine.Failure, m.ended = err, time.Now()
}

func (m *teammate) abilities(ctx context.Context) (pool.Abilities, error) {
	var answer bytes.Buffer
	err := m.session.Retry(ctx, func() error {
		answer.Reset()
		return m.Run(ctx, remote.Script{Doing: "reading Nix's settings", Text: pool.AbilitiesScript, Output: &answer})
	})
	if err != nil {
		return pool.Abilities{}, err
	}
	return pool.ParseAbilities(answer.String())
}

// findReady notes the nodes whose systems a build host already has.
func (t *team) findReady(ctx context.Context, m *teammate) error {
	var all []string
	paths := map[string][]string{}
	for _, j := range m.shared {
		for _, need := range t.nodes[j.Name].Payload() {
			paths[j.Name] = append(paths[j.Name], need.Path.String())
		}
		all = append(all, paths[j.Name]...)
	}
	if len(all) == 0 {
		return nil
	}
	missing, err := closure.Invalid(ctx, m.store, all)
	for name, own := range paths {
		m.ready[name] = err == nil && !slices.ContainsFunc(own, func(path string) bool { return slices.Contains(missing, path) })
	}
	return err
}

// recall tells a job what its machines have from earlier runs.
func (t *team) recall(j *pool.Job) {
	for _, machine := range j.Machines {
		m := t.member(machine)
		ready := m.ready[j.Name]
		if kept, found := m.kept(t.nodes[j.Name]); found && machine.Failure == nil {
			// A machine may have evaluated a system only to find that it can't build it.
			j.Platform = platformOf(kept)
			ready = t.onlyEvaluates() || machine.Builds(j.Platform)
		}
		if ready {
			j.Ready = append(j.Ready, machine)
		}
	}
}

func (t *team) onlyEvaluates() bool { return t.run.Evaluation != nil && t.run.Evaluation.Only }

// result returns how a job has ended, and on which machine.
func (t *team) result(j *pool.Job) (*teammate, outcome) {
	if j.DoneBy == nil {
		return t.member(j.Machines[0]), outcome{Node: t.nodes[j.Name], Err: noMachineLeft(j)}
	}
	m := t.member(j.DoneBy)
	o := m.outcomes[j.Name]
	if _, unsuited := o.unsuited(); !unsuited {
		return m, o
	}
	// One of these may have been the right machine.
	for _, other := range j.Machines {
		switch {
		case other.Failure == nil:
		case o.Err != nil:
			o.Err = fmt.Errorf("%w\nbuild host %s has failed: %w", o.Err, other.Name, message.Of(other.Failure).Err())
		default:
			o.Node.EvalError += fmt.Sprintf("\nbuild host %s has failed: %s", other.Name, message.Of(other.Failure).Public())
		}
	}
	return m, o
}

// noMachineLeft is the error of a job that no machine has finished.
func noMachineLeft(j *pool.Job) error {
	var names []string
	var reasons []message.Text
	var err error
	for _, m := range j.Machines {
		if m.Failure != nil {
			names, reasons, err = append(names, m.Name), append(reasons, message.Of(m.Name+": ", m.Failure)), m.Failure
		}
	}
	if len(j.Machines) > 1 {
		err = message.Join("\n", reasons...).Err()
	}
	return cause.Cause{Kind: cause.BuildHostFails, Subject: strings.Join(names, ", ")}.Mark(err)
}

// explainRefusedRoot gives the error of a node's only build host a more precise cause, if another user may log in there.
func explainRefusedRoot(err error, buildHost, n nodemap.Node) error {
	failure, ok := errors.AsType[*cause.Failure](err)
	hasOwnOptions := n.Theirs != nil && len(n.Theirs.BuildHostOptions) > 0 // --build-host would lose them
	if !ok || failure.Cause.Kind != cause.RootRefused || hasOwnOptions {
		return err
	}
	user := strings.TrimSuffix(failure.Cause.Subject, "@"+buildHost.Host)
	name := buildHost.Name[strings.LastIndex(buildHost.Name, "@")+1:]
	why := cause.Cause{Kind: cause.BuildRootRefused, Subject: user + "@" + name, Tool: failure.Cause.Tool}
	if n.Host == buildHost.Host && n.SSH.User == buildHost.SSH.User && slices.Equal(n.SSH.Options, buildHost.SSH.Options) {
		why.Target = failure.Cause.Subject
	}
	return why.Mark(err)
}

// report says what a build host has done.
func (t *team) report(m *teammate, began time.Time) {
	failure := m.machine.Failure
	phase := &report.Phase{
		Time: time.Now(), Name: report.Build, OK: failure == nil, Seconds: m.ended.Sub(began).Seconds(), Notes: append(m.notes, m.session.Warnings()...),
	}
	given, built := 0, 0
	for _, j := range t.jobs {
		on, o := t.result(j)
		if on != m {
			continue
		}
		given++
		if o.Err == nil && o.Node.EvalError == "" {
			built++
		}
	}
	switch {
	case failure != nil && len(m.shared) > 0: // perhaps no node's result will mention it
		phase.Detail = fmt.Sprintf("build host %s has failed: %s", m.Node.Name, failure)
	case t.onlyEvaluates() && (failure != nil || len(phase.Notes) == 0):
		return
	case !t.onlyEvaluates() && given > 0:
		phase.Detail = fmt.Sprintf("%s has built %d of %d systems", m.Node.Name, built, given)
	}
	if t.onlyEvaluates() {
		phase.Name = report.Evaluate
	}
	t.run.emit(report.Record{Phase: phase})
}

func (t *team) say(p report.Progress) { t.members[0].say(p) }

// release removes the run's files from the build hosts, and closes the connections.
func (t *team) release(ctx context.Context) (left error) {
	for _, m := range t.members {
		if m.store.Roots() != "" {
			if err := m.store.End(ctx); err != nil {
				left = errors.Join(left, fmt.Errorf("build host %s: %w; a later run removes what is left", m.Node.Name, err))
			}
		}
		m.session.Close()
	}
	return left
}
