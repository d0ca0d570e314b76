package session

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// candidate is a node that may mean a machine, with what proves it.
type candidate struct {
	node     string
	position int // in the list
	// pins are the host keys that the node's pin allows, each as "type base64"; empty when it
	// has none, or one that doesn't hold.
	pins []string
	// expects is the machine id that the node's entry names.
	expects string
	// here says that its host is the machine that we run on, which no other host can pretend.
	here bool
}

func (s *Session) candidate() candidate {
	c := candidate{node: s.Node.Name, position: s.position, expects: s.Node.Expect.MachineID, here: s.Here()}
	if s.Pinned() {
		c.pins = s.Identity.Settings.HostKeys
	}
	return c
}

// Unproven reports whether the map has nothing that proves which machine the node means.
func (s *Session) Unproven() bool { return !s.Pinned() && s.Node.Expect.MachineID == "" }

// Claim gives the node the machine with this id, unless it belongs to another node: then refusal says so. Call it when the
// hosts of other nodes have answered, too. The notes name those that gave the same id, and don't keep it from this one.
func (s *Session) Claim(id string) (refusal string, notes []string) {
	if id == "" {
		return "", nil
	}
	return s.machines.assign(id, s.candidate())
}

// WouldOwn reports whether Claim would succeed, by the answers so far.
func (s *Session) WouldOwn(id string) bool {
	m := s.machines
	m.mu.Lock()
	defer m.mu.Unlock()
	refusal, _ := m.decide(id, s.candidate())
	return id != "" && refusal == ""
}

// MayLoseTo reports whether another node would get the machine with this id if its host gave that id, too.
func (s *Session) MayLoseTo(other *Session, id string) bool {
	c, o := s.candidate(), other.candidate()
	return o.expects == "" && o.precedes(c, id) && !provenDifferent(c, o)
}

// Identified reports whether the node's host has given its machine id, over any connection.
func (s *Session) Identified() bool {
	m := s.machines
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, nodes := range m.answers {
		if slices.ContainsFunc(nodes, func(c candidate) bool { return c.node == s.Node.Name }) {
			return true
		}
	}
	return false
}

// proof is how strongly the node is proved to mean the machine with this id; 0 is not at all.
// The map is the operator's word: no host can make itself expected. A host can claim any
// machine id, but it can't show another one's key.
func (c candidate) proof(id string) int {
	proof := 0
	if len(c.pins) > 0 || c.here {
		proof++
	}
	if c.expects == id {
		proof += 2
	}
	return proof
}

// precedes reports whether c gets the machine with this id rather than other: by proof and,
// where that is equal, by the order of the list.
func (c candidate) precedes(other candidate, id string) bool {
	if mine, theirs := c.proof(id), other.proof(id); mine != theirs {
		return mine > theirs
	}
	return c.position < other.position
}

// provenDifferent reports whether the pins prove two machines: both name a key of one type, and
// share none. Keys of different types can be those of one machine.
func provenDifferent(a, b candidate) bool {
	types := func(c candidate) (all []string) {
		for _, key := range c.pins {
			kind, _, _ := strings.Cut(key, " ")
			all = append(all, kind)
		}
		return all
	}
	shared := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
	}
	return shared(types(a), types(b)) && !shared(a.pins, b.pins)
}

// machines remembers which hosts answered with which machine id, and which nodes got them.
type machines struct {
	mu sync.Mutex
	// nodes are all nodes of the run.
	nodes []candidate
	// answers are the nodes whose hosts gave an id; owners are those that go on there.
	answers, owners map[string][]candidate
}

// answered remembers that a node's host answered with this machine id.
func (m *machines) answered(id string, c candidate) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.answers = addCandidate(m.answers, id, c)
}

// withdraw forgets what a node's host has answered, so that the node keeps no other one from that machine.
func (m *machines) withdraw(node string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, nodes := range m.answers {
		m.answers[id] = slices.DeleteFunc(nodes, func(c candidate) bool { return c.node == node })
	}
}

func addCandidate(all map[string][]candidate, id string, c candidate) map[string][]candidate {
	if all == nil {
		all = map[string][]candidate{}
	}
	if !slices.ContainsFunc(all[id], func(o candidate) bool { return o.node == c.node }) {
		all[id] = append(all[id], c)
	}
	return all
}

func (m *machines) assign(id string, c candidate) (refusal string, notes []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if refusal, notes = m.decide(id, c); refusal == "" {
		m.owners = addCandidate(m.owners, id, c)
	}
	return refusal, notes
}

func (m *machines) decide(id string, c candidate) (refusal string, notes []string) {
	others := slices.Clone(m.answers[id])
	for _, o := range m.nodes {
		// The node that expects this id has the machine, whether its host has answered or not.
		if o.expects == id {
			others = addCandidate(map[string][]candidate{id: others}, id, o)[id]
		}
	}
	return decideOwner(id, c, others, m.owners[id])
}

// decideOwner decides whether a node gets the machine with this id. Others may mean it, too;
// owners have got it already.
func decideOwner(id string, c candidate, others, owners []candidate) (refusal string, notes []string) {
	for _, o := range append(slices.Clone(owners), others...) {
		owner := slices.ContainsFunc(owners, func(t candidate) bool { return t.node == o.node })
		switch {
		case o.node == c.node:
		case provenDifferent(c, o):
			notes = append(notes, fmt.Sprintf("the host of node %s has the same machine id, %s, but another pinned key: one machine is a copy of the other", o.node, id))
		case c.proof(id) > o.proof(id):
			notes = append(notes, fmt.Sprintf("the host of node %s claims the same machine id, %s, with weaker proof", o.node, id))
		case owner || o.precedes(c, id):
			return fmt.Sprintf("its machine id, %s, is also that of node %s's host: either both nodes lead to one machine, or one machine is a copy of the other; pin the host key or set expect.machineId to say which node is meant", id, o.node), nil
		}
	}
	slices.Sort(notes)
	return "", slices.Compact(notes)
}
