package advice

import "strings"

// PlanWithBuild is the command that repeats a plan after these nodes' hosts have built their systems; empty if there is none.
func (c Call) PlanWithBuild(nodes []string) string {
	if !c.Repeats || c.Caller != "" {
		return ""
	}
	c = c.without("build", "no-build")
	switch {
	case len(c.only("on", "all", "local", "combined").Flags) > 0 && !c.LostSelection:
		return c.line("plan", "", "--build")
	case len(nodes) == 1:
		return c.line("plan", nodes[0], "--build")
	}
	return c.selecting("plan", "--on", strings.Join(nodes, ","), "--build")
}

// Exec is the beginning of a command that runs a program on a node's host; empty if there is none.
func (c Call) Exec(node string) string { return onHost("")(Case{Call: c, Node: node}).Line }

// ReplacesHost reports whether the call leads its node to another host than the map does. Its commands then reach no other node.
func (c Call) ReplacesHost() bool { return len(c.only("target-host", "local").Flags) > 0 }
