package hosttest

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/question"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
)

// Site is some machines in memory, and what happened on them all.
type Site struct {
	t               testing.TB
	Mu              sync.Mutex
	Calls           []string // "NODE CALL", in the order of their beginning
	OpenConnections int      // connections that are open
	MaxConnections  int      // the most of them at once
	Nodes           map[string]*Node
	// Interrupt ends the present run, for faults.
	Interrupt func()
	// NodeCalls has all calls of each node in the present verb, and transcript is nil unless one is wanted.
	NodeCalls  map[string][]string
	transcript *strings.Builder
}

// NewSite returns a site without nodes.
func NewSite(t testing.TB) *Site {
	return &Site{t: t, Nodes: map[string]*Node{}, NodeCalls: map[string][]string{}, transcript: transcriptOf(t)}
}

// Add adds a node with a machine of its own.
func (s *Site) Add(name string) *Node { return s.AddOn(name, NewMachine("id-"+name)) }

// AddOn adds a node that leads to this machine.
func (s *Site) AddOn(name string, to *Machine) *Node {
	// Latencies differ so that two nodes never act at the same moment: then no race decides what happens.
	n := time.Duration(len(s.Nodes))
	m := &Node{Machine: to, site: s, Name: name, Latency: 100_003 + 1009*n + 7*n*n}
	s.Nodes[name], to.Nodes = m, append(to.Nodes, m)
	return m
}

// Connect logs in to the machine of a node. It takes the place of ssh.
func (s *Site) Connect(ctx context.Context, n nodemap.Node) (remote.Connection, error) {
	m := s.Nodes[n.Name]
	if err := passTime(ctx, m.Latency); err != nil {
		return nil, err
	}
	s.saw(n.Name, "connect")
	if err := passTime(ctx, m.ConnectTime); err != nil {
		return nil, err
	}
	if m.Refuses != nil {
		if err := m.Refuses(); err != nil {
			return nil, err
		}
	}
	var err error
	m.Update(func() {
		if m.Gone && m.Disconnected || !m.LetsIn() {
			err = ErrRefused
		} else {
			m.Disconnected, m.inInitrd = false, false
			m.DiskLocked.Store(m.DiskLocked.Load() && m.Reboots == 0) // somebody has been at the console since
		}
	})
	if err != nil {
		return nil, err
	}
	return m.Connection(), nil
}

// Copy brings a closure to a node.
func (s *Site) Copy(ctx context.Context, node string, h closure.Host, job closure.Job) (closure.Sent, error) {
	m := s.Nodes[node]
	if err := passTime(ctx, m.Latency); err != nil {
		return closure.Sent{}, err
	}
	s.saw(node, "copy")
	if err := passTime(ctx, m.CopyTime); err != nil {
		return closure.Sent{By: "cache", Missing: 2, FromHere: 1}, err
	}
	m.meets("copy", false)
	var fails, lost bool
	m.Update(func() {
		if fails, lost = m.CopyFails, m.Disconnected; m.RebootsInCopy && !fails {
			m.Reboots++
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
	m.Update(func() { m.Valid[job.Toplevel] = true })
	m.meets("copy", true)
	return closure.Sent{}, nil
}

// ErrRefused is the error of a login to a machine that lets nobody in.
var ErrRefused = &remote.Error{Kind: remote.Unreachable, Doing: "connecting", Words: "refused"}

// Check calls a verb, which must pass each of its records to send, one at a time. It fails the test if a result says something
// untrue about its machine, or if a connection stays open. It returns the records.
func (s *Site) Check(options job.Options, nodes []nodemap.Node, verb func(send func(report.Record))) (records []report.Record) {
	s.t.Helper()
	for _, node := range nodes {
		if m := s.Nodes[node.Name]; m != nil {
			m.Update(func() { m.wants, m.witness, m.prelude = node, witness{Since: len(m.Snapshots) - 1}, nil })
		}
	}
	clear(s.NodeCalls)
	verb(func(r report.Record) {
		records = append(records, r)
		if r.Phase != nil && s.Nodes[r.Phase.Node] != nil {
			s.Nodes[r.Phase.Node].meets("phase "+string(r.Phase.Name), true)
		}
	})
	s.transcribe(nodes, records, s.consultOracle(options, records))
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if s.OpenConnections != 0 {
		s.t.Errorf("%d connections are still open", s.OpenConnections)
	}
	return records
}

// Asker answers the checks of a node's steps.
func (s *Site) Asker(a question.Asker) Steps { return s.Actor(action.Actor{Node: a.Node}) }

// Actor runs the actions of a node's steps.
func (s *Site) Actor(a action.Actor) Steps { return Steps{s.Nodes[a.Node.Name], a} }

// Placer places the secrets of a node.
func (s *Site) Placer(n nodemap.Node, set *placement.Set) Secrets {
	return Secrets{s.Nodes[n.Name], set}
}

// Private is in all that the programs on a simulated host print, so that a test can find their words where they don't belong.
const Private = "PRIVATE"
