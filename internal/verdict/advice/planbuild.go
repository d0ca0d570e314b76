package advice

import "strings"

// PlanWithBuild is the command that repeats a plan after these nodes' hosts have built their systems; empty if there is none.
func (c Call) PlanWithBuild(nodes []string) string {
	if !c.Repeats || c.Caller != "" {
		return ""
	}
	c = c.without("build", "no-build")
	switch {
	case len(c.only("on", "all", "local", "combined").Flags) > 0:
		return c.line("plan", "", "--build")
	case len(nodes) == 1:
		return c.line("plan", nodes[0], "--build")
	}
	return c.line("plan", "", "--on", strings.Join(nodes, ","), "--build")
}
