package session

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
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
	// seen is how its host has answered with the machine id in question. Only [machines.decide] fills it.
	seen []sighting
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
// hosts of other nodes have answered, too. The notes name those that may be the same machine, and don't keep it from this one.
func (s *Session) Claim(id string) (refusal string, notes []string) {
	if id == "" {
		return "", nil
	}
	return s.machines.assign(id, s.candidate())
}

// Withdraw lets the node keep no other one from the machine that has answered it.
func (s *Session) Withdraw() { s.machines.withdraw(s.Node.Name) }

// WouldOwn reports whether Claim would succeed, by the answers so far.
func (s *Session) WouldOwn(id string) bool {
	m := s.machines
	m.mu.Lock()
	defer m.mu.Unlock()
	refusal, _ := m.decide(id, s.candidate())
	return id != "" && refusal == ""
}

// MayLoseTo reports whether the answer of another node's host can still decide who gets the machine with this id.
func (s *Session) MayLoseTo(other *Session, id string) bool {
	c, o := s.candidate(), other.candidate()
	return (o.expects == "" || o.expects == id && c.expects == id) && o.precedes(c, id) && !provenDifferent(c, o)
}

// Awaits reports whether the node should know the answer of another one's host before it claims its machine: a pinned
// node may mean the same machine, and one that expects the same id may turn out to have a machine of its own.
func (s *Session) Awaits(other *Session) bool {
	seen, expected := s.machine.Load(), other.Node.Expect.MachineID
	return s.Unproven() && other.Pinned() || seen != nil && seen.MachineID == expected && s.Node.Expect.MachineID == ""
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
	typeOf := func(key string) string {
		kind, _, _ := strings.Cut(key, " ")
		return kind
	}
	shared := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
	}
	return shared(lists.Map(a.pins, typeOf), lists.Map(b.pins, typeOf)) && !shared(a.pins, b.pins)
}

// anyPair reports whether something holds for an answer of a's host and one of b's.
func anyPair(a, b candidate, holds func(a, b sighting) bool) bool {
	return slices.ContainsFunc(a.seen, func(x sighting) bool {
		return slices.ContainsFunc(b.seen, func(y sighting) bool { return holds(x, y) })
	})
}

// seenApart reports whether both hosts have answered, and each time as two machines.
func seenApart(a, b candidate) bool {
	return len(a.seen) > 0 && len(b.seen) > 0 && !anyPair(a, b, func(a, b sighting) bool { return !a.apart(b) })
}

// machines remembers which hosts answered with which machine id, and which nodes got them.
type machines struct {
	mu sync.Mutex
	// nodes are all nodes of the run.
	nodes []candidate
	// answers are the nodes whose hosts gave an id; owners are those that go on there.
	answers, owners map[string][]candidate
	// seen has all that the host of each node has been in this run.
	seen map[string][]sighting
}

func newMachines(nodes ...candidate) *machines {
	return &machines{nodes: nodes, answers: map[string][]candidate{}, owners: map[string][]candidate{}, seen: map[string][]sighting{}}
}

// answered remembers how a node's host has answered a probe.
func (m *machines) answered(now sighting, c candidate) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.answers[now.MachineID] = withCandidate(m.answers[now.MachineID], c)
	m.saw(c.node, now)
}

func (m *machines) saw(node string, now sighting) {
	if !slices.Contains(m.seen[node], now) {
		m.seen[node] = append(m.seen[node], now)
	}
}

// moved keeps a machine with its node when it has rebooted, so that no other node takes it for a new one.
func (m *machines) moved(node string, was, now sighting) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, all := range []map[string][]candidate{m.answers, m.owners} {
		if i := slices.IndexFunc(all[was.MachineID], func(c candidate) bool { return c.node == node }); i >= 0 {
			all[now.MachineID] = withCandidate(all[now.MachineID], all[was.MachineID][i])
			m.saw(node, now)
		}
	}
}

// otherNodeAt returns another node whose host has answered in this very boot; empty if there is none.
func (m *machines) otherNodeAt(now sighting, node string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range m.answers[now.MachineID] {
		if o.node != node && slices.ContainsFunc(m.seen[o.node], func(s sighting) bool { return s.Identity == now.Identity }) {
			return o.node
		}
	}
	return ""
}

// withdraw forgets what a node's host has answered, so that the node keeps no other one from that machine.
func (m *machines) withdraw(node string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, nodes := range m.answers {
		m.answers[id] = slices.DeleteFunc(nodes, func(c candidate) bool { return c.node == node })
	}
}

func withCandidate(all []candidate, c candidate) []candidate {
	if slices.ContainsFunc(all, func(o candidate) bool { return o.node == c.node }) {
		return all
	}
	return append(all, c)
}

func (m *machines) assign(id string, c candidate) (refusal string, notes []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if refusal, notes = m.decide(id, c); refusal == "" {
		m.owners[id] = withCandidate(m.owners[id], c)
	}
	return refusal, notes
}

func (m *machines) decide(id string, c candidate) (refusal string, notes []string) {
	others := slices.Clone(m.answers[id])
	for _, o := range m.nodes {
		// The node that expects this id has the machine, whether its host has answered or not. Copies may all expect it.
		if o.expects == id && c.expects != id {
			others = withCandidate(others, o)
		}
	}
	withAnswers := func(all ...candidate) []candidate {
		all = slices.Clone(all)
		for i, o := range all {
			all[i].seen = slices.DeleteFunc(slices.Clone(m.seen[o.node]), func(s sighting) bool { return s.MachineID != id })
		}
		return all
	}
	return decideOwner(id, withAnswers(c)[0], withAnswers(others...), withAnswers(m.owners[id]...))
}

// decideOwner decides whether a node gets the machine with this id. Others may mean it, too;
// owners have got it already.
func decideOwner(id string, c candidate, others, owners []candidate) (refusal string, notes []string) {
	for _, o := range append(slices.Clone(owners), others...) {
		owner := slices.ContainsFunc(owners, func(t candidate) bool { return t.node == o.node })
		switch {
		case o.node == c.node || seenApart(c, o):
		case provenDifferent(c, o):
			notes = append(notes, fmt.Sprintf("the host of node %s has the same machine id, %s, but another pinned key: one machine is a copy of the other", o.node, id))
		case c.proof(id) > o.proof(id):
			notes = append(notes, fmt.Sprintf("the host of node %s claims the same machine id, %s, with weaker proof", o.node, id))
		case owner || o.precedes(c, id):
			return lostTo(id, c, o), nil
		}
	}
	return "", lists.Union(notes)
}

// lostTo says why c doesn't get the machine with this id, which o has, and what helps.
func lostTo(id string, c, o candidate) string {
	shared := fmt.Sprintf("its machine id, %s, is also that of node %s's host", id, o.node)
	switch {
	case len(o.seen) == 0 && o.expects == id:
		return fmt.Sprintf("node %s expects its machine id, %s; if both machines have that id, set expect.machineId for this node, too", o.node, id)
	case anyPair(c, o, func(a, b sighting) bool { return agree(a.BootID, b.BootID) }):
		return shared + ", and so is its boot id: both nodes lead to one machine"
	case anyPair(c, o, func(a, b sighting) bool { return agree(a.key, b.key) }):
		return shared + ", and so is its host key: either both nodes lead to one machine, or one is a copy that needs host keys of its own"
	}
	return shared + ": either both nodes lead to one machine, or one is a copy of the other; pin both host keys to tell them apart"
}
