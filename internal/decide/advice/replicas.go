package advice

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has the advice for nodes that don't start because of other replicas. It goes by those, and not by the node's own record.

// planFlags make no sense in the deploy that a plan suggests.
var planFlags = []string{"build", "no-build", "dry-activate", "out", "diff", "markdown", "json", "detailed-exitcode", "verbose"}

// ForHeldBack returns the next step and the commands for a node that rollout.maxUnavailable holds back, in a plan or in a run.
func (c Call) ForHeldBack(node string, hold rollout.Hold) Advice {
	isPlan := c.Verb == "plan"
	if isPlan {
		c = c.without(planFlags...)
		c.Verb, c.Repeats = "apply", c.Reaches
	}
	needed := hold.Obstacles.Needed()
	flag := "--max-unavailable " + needed.String()
	inTheWay := hold.Obstacles.Names
	harmed := inTheWay(func(r rollout.Replica) bool { return r.IsHarmed })
	busy := hold.Obstacles.Busy()
	broken := inTheWay(func(r rollout.Replica) bool { return !r.Changing && r.State != rollout.Busy })
	silent := inTheWay(func(r rollout.Replica) bool { return r.IsSilent && r.State != rollout.Busy })

	var a Advice
	retry := func(c Case) report.Command { return onlyIf(!isPlan, again(c)) }
	raise := func(Case) report.Command { return c.withLimits(needed).wholeRun("anyway") }
	held := Case{Decision: verdict.Decision{Verdict: verdict.NotStarted}, Node: node, Call: c}
	switch {
	case len(harmed) > 0: // any command for this node alone would give it the change that has just failed
		a.Next = fmt.Sprintf("Fix what has failed on %s first, because the same change may break the other replicas. To deploy them anyway, add %s.",
			report.Some(harmed), flag)
	case len(hold.Repairs) > 0:
		a.Next = fmt.Sprintf("The limit and dependsOn block each other. Deploy %s first, ahead of the dependencies, and then the rest. "+
			"To keep the order instead, add %s.", report.Some(hold.Repairs), flag)
		repair := func(Case) report.Command {
			return onlyIf(c.Repeats, report.Command{Purpose: "repair", Line: c.Naming(strings.Join(hold.Repairs, ","))})
		}
		a.add(held, repair, func(Case) report.Command { return c.wholeRun("then") }, raise)
	case len(broken) > 0:
		a.Next = "Repair " + report.Some(broken) + ", then run again."
		if len(silent) > 0 {
			a.Next += " If " + report.Some(silent) + " may be offline, set optional = true there; --skip-offline doesn't lift a limit."
		}
		a.Next += " To deploy anyway, add " + flag + "."
		a.add(Case{Node: strings.Join(broken, ","), Call: c}, status)
		a.add(held, retry, raise)
	case len(busy) > 0:
		a.Next = "Run again when the other deploy of " + report.Some(busy) + " has ended. To deploy beside it, add " + flag + "."
		a.add(held, retry, raise)
	default:
		a.Next = "Use a smaller batch, or another strategy than lockstep. To change these replicas together, add " + flag + "."
		a.add(held, raise)
	}
	return a.keeping(c.Variables)
}

// Part is what one command rolls back on a node.
type Part struct {
	// Selector is empty for the node's name. Chosen is 0 if the call's own flags lead to the target.
	Selector string
	Chosen   int
}

// ForLastReplica returns the next step and the commands for a replica that a rollback has spared.
func (c Call) ForLastReplica(node string, parts ...Part) Advice {
	a := Advice{Next: "The rollback has not cured its partner, and a restart could take this replica down too. " +
		"Repair the partner, then run again. To roll it back anyway, select it by name."}
	c.Retries = false
	purpose := "roll back anyway"
	for _, part := range parts {
		a.add(Case{Node: node, Call: c, Selector: part.Selector, Chosen: part.Chosen}, func(c Case) report.Command { return c.repeat(purpose) })
		purpose = "then"
	}
	return a.keeping(c.Variables)
}

// withLimits returns the call with other limits for some tags. It keeps those that its own flag gives for the rest.
func (c Call) withLimits(limits rollout.Budget) Call {
	const name = "max-unavailable"
	var given rollout.Budget
	for _, f := range c.only(name).Flags {
		_ = given.Set(f.Words[len(f.Words)-1]) // the command line has accepted it
	}
	c = c.without(name)
	c.Flags = append(c.Flags, Flag{Name: name, Words: []string{"--" + name, limits.Over(given).String()}})
	return c
}

// wholeRun repeats the call for all of its nodes.
func (c Call) wholeRun(purpose string) report.Command {
	selectsByLostReport := c.InCI && slices.ContainsFunc(c.Flags, func(f Flag) bool { return f.Name == "retry-failed" })
	return onlyIf(c.Repeats && !selectsByLostReport, report.Command{Purpose: purpose, Line: c.line(c.Verb, "")})
}

// keeping names the variables that the commands need.
func (a Advice) keeping(variables []string) Advice {
	if len(a.Commands) > 0 && len(variables) > 0 {
		a.Next += " Keep " + strings.Join(variables, ", ") + " set for these commands."
	}
	return a
}
