package nodemap

// Taken says which machines a map gives to nodes by proof. The values are the names of these nodes.
type Taken struct {
	// Keys are the pins of all nodes.
	Keys map[string]string
	// MachineIDs are those that unselected nodes expect. The nodes of a run settle theirs among themselves.
	MachineIDs map[string]string
	// Pinned are the nodes with pins, which also hold where their machines are jump hosts.
	Pinned []Node
}

// Taken reads a map whose settings are complete. In a combined map all nodes mean one machine.
func (m Map) Taken() Taken {
	t := Taken{Keys: map[string]string{}, MachineIDs: map[string]string{}}
	if m.Combined {
		return t
	}
	for _, n := range m.Nodes {
		for _, key := range n.SSH.HostKeys() {
			t.Keys[key] = n.Name
		}
		if n.SSH.HostKey != "" {
			t.Pinned = append(t.Pinned, n)
		}
		if id := n.Expect.MachineID; id != "" && !n.Selected {
			t.MachineIDs[id] = n.Name
		}
	}
	return t
}

// From returns what a node must stay away from: nothing if it has a proof of its own, as the copy of a machine needs.
func (t Taken) From(n Node) Taken {
	if n.SSH.HostKey != "" || n.Expect.MachineID != "" {
		return Taken{Pinned: t.Pinned}
	}
	return t
}

// Empty reports whether no machine is taken.
func (t Taken) Empty() bool { return len(t.Keys)+len(t.MachineIDs) == 0 }

// Refusal says whose machine the one with this id and these host keys is; empty if nobody's.
func (t Taken) Refusal(machineID string, keys ...string) string {
	const remedy = "; if this node really is that machine or a clone of it, pin its host key too"
	for _, key := range keys {
		if node := t.Keys[key]; node != "" {
			return "the host has the key that is pinned for node " + node + remedy
		}
	}
	if node := t.MachineIDs[machineID]; node != "" {
		return "the host has the machine id that node " + node + " expects" + remedy
	}
	return ""
}
