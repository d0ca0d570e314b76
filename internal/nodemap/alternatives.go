package nodemap

import "slices"

// Alternatives reports whether two nodes may be different configurations for one machine, such as web and web-debug: they have
// the same address, and no run takes both unless it is told to.
func (m Map) Alternatives(a, b string) bool {
	first := slices.IndexFunc(m.Nodes, func(n Node) bool { return n.Name == a })
	second := slices.IndexFunc(m.Nodes, func(n Node) bool { return n.Name == b })
	if first < 0 || second < 0 {
		return false
	}
	x, y := m.Nodes[first], m.Nodes[second]
	return x.Host != "" && x.Host == y.Host && (x.Manual || y.Manual || m.Rollout.Explicit())
}
