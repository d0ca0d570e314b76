package fleet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// site is some machines in memory, and what happened on them all.
type site struct {
	mu    sync.Mutex
	calls []string // "NODE CALL", in the order of their beginning
	open  int      // connections that are open
	most  int      // the most of them at once
	nodes map[string]*member
}

// member is one machine of a site. The time of its calls is that of a bubble.
type member struct {
	machine
	site *site
	name string
	// connects and copies are how long these take.
	connects, copies time.Duration
	// switches is how long an activation takes.
	switches time.Duration
	// refuses is why a connection is refused; nil when it isn't.
	refuses   func() error
	copyFails bool
	// rebootsInCopy is whether the machine reboots during a copy, which goes on afterwards.
	rebootsInCopy bool
	// dead is whether the connection is known to be gone; a new one can be made.
	dead bool
	// loses is a text of the script at which the connection is lost, once; other is the
	// machine that answers from then on, empty for the same.
	loses, other string
	overheard    []string // the scripts that the other one has got
	gone         bool     // no connection can be made again
	// locked is whether a boot waits in the initrd, and sharesKey whether that has the host's key.
	locked    atomic.Bool
	sharesKey bool
	inInitrd  bool // the connection leads there, and ends with it
	// holds says which checks hold, by their word; see steps_test.go.
	holds map[string]bool
}

func (s *site) add(name string) *member {
	m := &member{machine: machine{runs: "/old", profile: "/old", boots: "/old", valid: map[string]bool{}, id: "id-" + name}, site: s, name: name}
	if s.nodes == nil {
		s.nodes = map[string]*member{}
	}
	s.nodes[name] = m
	return m
}

func (s *site) saw(name, call string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls = append(s.calls, name+" "+call)
}

// has tells whether a call was seen, "NODE CALL".
func (s *site) has(call string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.calls, call)
}

func (s *site) connect(ctx context.Context, n nodemap.Node) (remote.Connection, error) {
	m := s.nodes[n.Name]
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
	return m.connection(), nil
}

// connection is one more open connection to the member.
func (m *member) connection() *remotetest.Host {
	m.site.mu.Lock()
	defer m.site.mu.Unlock()
	m.site.open++
	m.site.most = max(m.site.most, m.site.open)
	return &remotetest.Host{
		OnScript: m.script, OnCommand: m.command, OnLogin: m.login, OnReopen: m.reopen,
		IsAlive: func() bool { return !m.dead },
		OnClose: func() {
			m.site.mu.Lock()
			defer m.site.mu.Unlock()
			m.site.open--
		},
	}
}

func (m *member) script(ctx context.Context, text string, output io.Writer) (int, error) {
	if m.loses != "" && strings.Contains(text, m.loses) {
		m.loses, m.dead = "", true
		if m.other != "" {
			m.id = m.other
		}
	}
	if m.dead {
		return 0, errors.New("gone")
	}
	if m.id == m.other {
		m.overheard = append(m.overheard, text)
	}
	if m.inInitrd && !m.locked.Load() {
		return 0, errors.New("gone")
	}
	if m.inInitrd {
		_, err := io.WriteString(output, "boot-id "+m.bootID()+"\n"+m.identity())
		return 0, err
	}
	m.mu.Lock()
	before := len(m.calls)
	m.mu.Unlock()
	status, err := m.machine.script(ctx, text, output)
	m.mu.Lock()
	if len(m.calls) == before { // not worth a note
		m.mu.Unlock()
		return status, err
	}
	call := strings.Join(m.calls[before:min(before+1, len(m.calls))], "")
	m.mu.Unlock()
	if call == "" {
		return status, err
	}
	m.site.saw(m.name, call)
	if call == "test" {
		time.Sleep(m.switches)
	}
	return status, err
}

func (m *member) reopen(context.Context) error {
	m.site.saw(m.name, "reopen")
	if m.gone {
		return refused
	}
	if m.inInitrd = m.locked.Load() && m.reboots > 0; m.inInitrd && !m.sharesKey {
		return &remote.Error{Kind: remote.HostKeyRefused, Doing: "connecting"}
	}
	m.dead = false
	return nil
}

// copy brings a closure to a member.
func (s *site) copy(ctx context.Context, node string, h closure.Host, job closure.Job) (closure.Sent, error) {
	m := s.nodes[node]
	s.saw(node, "copy")
	select {
	case <-time.After(m.copies):
	case <-ctx.Done():
		return closure.Sent{By: "cache", Missing: 2, FromHere: 1}, ctx.Err()
	}
	m.mu.Lock()
	fails := m.copyFails
	m.mu.Unlock()
	if fails {
		return closure.Sent{}, errors.New("no room")
	}
	if m.rebootsInCopy {
		m.mu.Lock()
		m.reboots++
		m.losesSecrets()
		m.mu.Unlock()
		if err := h.Reopen(ctx); err != nil {
			return closure.Sent{}, err
		}
	}
	return m.machine.copy(ctx, node, h, job)
}

// fleetRun is what came of a run over a site.
type fleetRun struct {
	results []report.Result
	records []report.Record
}

func (s *site) run(t *testing.T, ctx context.Context, toplevel string, names string, change func(*Fleet)) fleetRun {
	t.Helper()
	var out fleetRun
	f := &Fleet{Limits: DefaultLimits(), Deploy: noWayBack, Open: s.connect, copy: s.copy, Emit: func(r report.Record) { out.records = append(out.records, r) }}
	if change != nil {
		change(f)
	}
	var nodes []nodemap.Node
	for _, name := range strings.Fields(names) {
		nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel)})
	}
	out.results = f.Run(ctx, nodes, nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open != 0 {
		t.Errorf("%d connections are still open", s.open)
	}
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

// noWayBack is what --confirm 0 sets. The machines of these tests can't go back by themselves.
var noWayBack = nodemap.Deploy{Confirm: new(nodemap.Duration)}
