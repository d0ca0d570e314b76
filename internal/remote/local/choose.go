package local

import (
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// Choose returns the name of the one node that is this machine, or "" if no node has anything to do with it. It is an
// error if several nodes match, or if none does although one has this machine's name, id or host key: a configuration
// with that name is then probably meant for another machine. A name such as "nixos" proves nothing, so it counts only if no
// other node resembles this machine, and [Machine.Differs] still objects to that node.
func (m Machine) Choose(nodes []nodemap.Node) (string, error) {
	var matches []string
	var doubt error
	var byCommonName string
	for _, n := range nodes {
		expected := n.Expect != nodemap.Expect{}
		switch why := m.Differs(n); {
		case why == "" && (expected || n.Name == m.Name()):
			matches = append(matches, n.Name)
		case m.HasNameOf(n):
			byCommonName = n.Name
		case why != "" && doubt == nil && m.resembles(n):
			doubt = m.Check(n)
		}
	}
	switch {
	case len(matches) == 0 && doubt != nil:
		return "", doubt
	case len(matches) == 0:
		return byCommonName, nil
	case len(matches) == 1:
		return matches[0], nil
	}
	return "", fmt.Errorf("several nodes match this machine: %s\n  name the one that you want, as in --local --on NODE", strings.Join(matches, ", "))
}

// HasNameOf reports whether the machine has a node's name, and nothing in the node rules it out.
func (m Machine) HasNameOf(n nodemap.Node) bool { return n.Name == m.Name() && !m.RuledOutBy(n) }

// RuledOutBy reports whether a node's `expect` or its pinned host key belongs to another machine.
func (m Machine) RuledOutBy(n nodemap.Node) bool {
	switch {
	case n.Expect.HostName != "" && n.Expect.HostName != m.HostName:
		return true
	case n.Expect.MachineID != "":
		return n.Expect.MachineID != m.ID
	}
	return n.SSH.HostKey != "" && !m.hasPinnedKey(n)
}

// Rival returns a node other than the chosen one that matches this machine, or has its id or host key; "" if there is none.
func (m Machine) Rival(nodes []nodemap.Node, chosen string) string {
	for _, n := range nodes {
		sameID := n.Expect.MachineID != "" && n.Expect.MachineID == m.ID
		if n.Name != chosen && (m.Differs(n) == "" || sameID || m.hasPinnedKey(n)) {
			return n.Name
		}
	}
	return ""
}

// Proof is what a node must expect in order to match this machine, whatever their names are.
func (m Machine) Proof() nodemap.Expect {
	if m.ID == "" {
		return nodemap.Expect{HostName: m.HostName}
	}
	return nodemap.Expect{MachineID: m.ID}
}

// resembles reports whether a node has any of this machine's names or proofs.
func (m Machine) resembles(n nodemap.Node) bool {
	sameName := n.Name == m.Name() || (n.Expect.HostName != "" && n.Expect.HostName == m.HostName)
	sameID := n.Expect.MachineID != "" && n.Expect.MachineID == m.ID
	return sameName || sameID || m.hasPinnedKey(n)
}

// Check returns an error that says why the machine is not the node's host, and how to tell the map that it is.
func (m Machine) Check(n nodemap.Node) error {
	why := m.Differs(n)
	if why == "" {
		return nil
	}
	remedy := ""
	switch {
	case n.Expect != nodemap.Expect{}:
	case m.ID != "":
		remedy = "\n  if it is, set that node's expect.machineId to the content of /etc/machine-id"
	case n.Name != m.Name():
		remedy = fmt.Sprintf("\n  if it is, set that node's expect.hostName to %q", m.HostName)
	}
	return fmt.Errorf("this machine is not the node %s: %s%s", n.Name, why, remedy)
}
