package plan

import "github.com/deploy-ssh/deploy-ssh/internal/report"

// uncheckedAlerts say that a node's plan is silent only because there was nothing to compare.
func uncheckedAlerts(n report.Planned) []string {
	lacksSystem := n.Wanted != "" && !n.Built && n.Packages == nil && n.Now != nil && n.Now.Running != n.Wanted
	switch {
	case n.Verdict != "":
	case lacksSystem:
		return []string{"not built yet, so neither changes nor dangers were checked"}
	case n.AwaitsBuild:
		return []string{"a profile is not built yet, so its changes were not checked"}
	}
	return nil
}

// buildAdvice says how to get the whole plan of the hosts that build their own systems, if any have yet to.
func (v *planView) buildAdvice() (advice, command string) {
	nodes := report.AwaitingBuild(v.all)
	if len(nodes) == 0 || v.BuildCommand == nil {
		return "", ""
	}
	if command = v.BuildCommand(nodes); command == "" {
		return "To build on the hosts and see the whole plan, repeat this command with:", "--build"
	}
	return "To build on the hosts and see the whole plan, without activating anything:", report.Printable(command)
}
