package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/host/session"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/action"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/question"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// site is some machines in memory, and what happened on them all.
type site struct {
	t     *testing.T
	mu    sync.Mutex
	calls []string // "NODE CALL", in the order of their beginning
	open  int      // connections that are open
	most  int      // the most of them at once
	nodes map[string]*member
	// interrupt ends the present run, for faults.
	interrupt func()
	// heard has all calls of each member in the present verb, and transcript is nil unless one is wanted.
	heard      map[string][]string
	transcript *strings.Builder
}

func newSite(t *testing.T) *site {
	return &site{t: t, nodes: map[string]*member{}, heard: map[string][]string{}, transcript: transcriptOf(t)}
}

// add adds a node with a machine of its own.
func (s *site) add(name string) *member { return s.lead(name, newMachine("id-"+name)) }

// lead adds a node that leads to this machine.
func (s *site) lead(name string, to *machine) *member {
	// Latencies differ so that two nodes never act at the same moment: then no race decides what happens.
	n := time.Duration(len(s.nodes))
	m := &member{machine: to, site: s, name: name, latency: 100_003 + 1009*n + 7*n*n}
	s.nodes[name], to.members = m, append(to.members, m)
	return m
}

// fleet is the one place where tests make a fleet. All that it does happens on the site.
func (s *site) fleet(emit func(report.Record)) *Fleet {
	f := &Fleet{
		Options: job.Options{Limits: job.DefaultLimits(), Deploy: noWayBack}, Rules: session.Rules{Open: s.connect}, Emit: emit,
		Tools: deploy.Tools{
			Copy:  s.copy,
			Ask:   func(a question.Asker) deploy.Asker { return hand{s.nodes[a.Node.Name], action.Actor{Node: a.Node}} },
			Act:   func(a action.Actor) deploy.Actor { return hand{s.nodes[a.Node.Name], a} },
			Place: func(n nodemap.Node, set *placement.Set) deploy.Placer { return drawer{s.nodes[n.Name], set} },
		},
	}
	f.Copier.Runner = emptyStore{}
	return f
}

// fleetWith is a fleet after a change, for tests that have the way back of --confirm.
func (s *site) fleetWith(change func(*Fleet)) *Fleet {
	f := s.fleet(func(report.Record) {})
	f.Deploy = nodemap.Deploy{}
	if change != nil {
		change(f)
	}
	return f
}

// watch calls a verb of the fleet. The oracle judges each result, and the transcript gets all records and calls.
func (s *site) watch(f *Fleet, nodes []nodemap.Node, verb func()) (records []report.Record) {
	s.t.Helper()
	for _, node := range nodes {
		if m := s.nodes[node.Name]; m != nil {
			m.touch(func() { m.wants, m.witness, m.prelude = node, witness{since: len(m.history) - 1}, nil })
		}
	}
	clear(s.heard)
	emit := f.Emit
	defer func() { f.Emit = emit }()
	f.Emit = func(r report.Record) {
		records = append(records, r)
		if emit(r); r.Phase != nil && s.nodes[r.Phase.Node] != nil {
			s.nodes[r.Phase.Node].meets("phase "+string(r.Phase.Name), true)
		}
	}
	verb()
	s.transcribe(nodes, records, s.consultOracle(f, records))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open != 0 {
		s.t.Errorf("%d connections are still open", s.open)
	}
	return records
}

func (s *site) apply(ctx context.Context, f *Fleet, nodes []nodemap.Node, buildErrors map[string]error) (all []report.Result) {
	s.t.Helper()
	s.watch(f, nodes, func() { all = f.Run(ctx, nodes, buildErrors) })
	return all
}

func (s *site) plan(ctx context.Context, f *Fleet, nodes []nodemap.Node, buildErrors map[string]error, options deploy.PlanOptions) (all []report.Planned) {
	s.t.Helper()
	s.watch(f, nodes, func() { all = f.Plan(ctx, nodes, buildErrors, options) })
	return all
}

func (s *site) status(ctx context.Context, f *Fleet, nodes []nodemap.Node) (all []report.Status) {
	s.t.Helper()
	s.watch(f, nodes, func() { all = f.Status(ctx, nodes) })
	return all
}

// saw notes a call.
func (s *site) saw(name, call string) {
	if s.aside(name, call); call == "" || call == "dismiss" || call == "rebooted" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls = append(s.calls, name+" "+call)
}

// aside notes something that is not among the calls that tests compare.
func (s *site) aside(name, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if text != "" {
		s.heard[name] = append(s.heard[name], text)
	}
}

// callsOf are the calls of one member in the last verb, with its logins.
func (s *site) callsOf(name string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(s.heard[name]), func(call string) bool {
		return call[0] == ' ' || call == "connect" || call == "dismiss" || call == "rebooted" || call == "reopen"
	}), " ")
}

// has tells whether a call was seen, "NODE CALL".
func (s *site) has(call string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.calls, call)
}

func (s *site) connect(ctx context.Context, n nodemap.Node) (remote.Connection, error) {
	m := s.nodes[n.Name]
	if err := passTime(ctx, m.latency); err != nil {
		return nil, err
	}
	s.saw(n.Name, "connect")
	select {
	case <-time.After(m.connects):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if m.refuses != nil {
		if err := m.refuses(); err != nil {
			return nil, err
		}
	}
	var err error
	m.touch(func() {
		if m.gone && m.dead || !m.letsIn() {
			err = refused
		} else {
			m.dead, m.inInitrd = false, false
			m.locked.Store(m.locked.Load() && m.reboots == 0) // somebody has been at the console since
		}
	})
	if err != nil {
		return nil, err
	}
	return m.connection(), nil
}

// copy brings a closure to a member.
func (s *site) copy(ctx context.Context, node string, h closure.Host, job closure.Job) (closure.Sent, error) {
	m := s.nodes[node]
	if err := passTime(ctx, m.latency); err != nil {
		return closure.Sent{}, err
	}
	s.saw(node, "copy")
	select {
	case <-time.After(m.copies):
	case <-ctx.Done():
		return closure.Sent{By: "cache", Missing: 2, FromHere: 1}, ctx.Err()
	}
	m.meets("copy", false)
	var fails, lost bool
	m.touch(func() {
		if fails, lost = m.copyFails, m.dead; m.rebootsInCopy && !fails {
			m.reboots++
			m.losesSecrets()
			lost = true
		}
	})
	if fails {
		return closure.Sent{}, errors.New("no room")
	}
	if lost {
		if err := h.Reopen(ctx); err != nil {
			return closure.Sent{}, err
		}
	}
	m.touch(func() { m.valid[job.Toplevel] = true })
	m.meets("copy", true)
	return closure.Sent{}, nil
}

// fleetRun is what came of a run over a site.
type fleetRun struct {
	results []report.Result
	records []report.Record
}

func (s *site) run(t *testing.T, ctx context.Context, toplevel string, names string, change func(*Fleet)) fleetRun {
	t.Helper()
	var nodes []nodemap.Node
	for _, name := range strings.Fields(names) {
		nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel)})
	}
	return s.runNodes(ctx, nodes, change)
}

func (s *site) runNodes(ctx context.Context, nodes []nodemap.Node, change func(*Fleet)) fleetRun {
	s.t.Helper()
	var out fleetRun
	f := s.fleet(func(r report.Record) { out.records = append(out.records, r) })
	if change != nil {
		change(f)
	}
	out.results = s.apply(ctx, f, nodes, nil)
	return out
}

func (r fleetRun) verdicts() string {
	var words []string
	for _, result := range r.results {
		words = append(words, result.Node+" "+string(result.Verdict))
	}
	return strings.Join(words, ", ")
}

// shown is the records in short: "+a" for an announcement, "a.copy" for a phase and
// "-a" for a result.
func (r fleetRun) shown() string {
	var words []string
	for _, record := range r.records {
		switch {
		case record.Announce != nil:
			words = append(words, "+"+record.Announce.Node)
		case record.Phase != nil:
			words = append(words, record.Phase.Node+"."+string(record.Phase.Name))
		case record.Result != nil:
			words = append(words, "-"+record.Result.Node)
		}
	}
	return strings.Join(words, " ")
}

func (r fleetRun) reason(node string) string {
	for _, result := range r.results {
		if result.Node == node {
			return result.Reason
		}
	}
	return ""
}

func names(n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf("n%02d", i))
	}
	return strings.Join(all, " ")
}

var refused = &remote.Error{Kind: remote.Unreachable, Doing: "connecting", Words: "refused"}

func limit(text string) (l rollout.Limit) {
	_ = l.Set(text)
	return l
}

// onTarget is what --build-on-target sets.
func onTarget() nodemap.Deploy {
	yes := true
	return nodemap.Deploy{BuildOnTarget: &yes}
}

// noWayBack is what --confirm 0 sets.
var noWayBack = nodemap.Deploy{Confirm: new(nodemap.Duration)}
