package advice

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// candidate rolls back to one of [Case.Candidates].
func candidate(index int) command {
	return func(c Case) report.Command {
		if index >= len(c.Candidates) || !c.Call.Repeats {
			return report.Command{}
		}
		call := c.Call.without("retry-failed", "on", "exclude", "all", "to", "run")
		return report.Command{Purpose: "choose", Line: call.line(call.Verb, cmp.Or(c.Selector, c.Node), "--to", strconv.Itoa(c.Candidates[index]))}
	}
}

// rebootIntoTarget is for a rollback whose switch hangs.
func rebootIntoTarget(c Case) report.Command { return onlyIf(c.Rollback, rebootInstead(c)) }

// undoNewest repeats rollback --run for the newest run that the hosts show.
func undoNewest(c Case) report.Command {
	line := c.Call.without("run").line(c.Call.Verb, "", "--run="+c.Cause.Subject)
	return onlyIf(c.Cause.Subject != "" && c.Call.Repeats, report.Command{Purpose: "undo the newest", Line: line})
}

// undoEarlier undoes the deploy before a change of secrets.
func undoEarlier(c Case) report.Command {
	line := c.Call.Naming(c.Cause.Subject)
	if strings.HasPrefix(c.Cause.Subject, "--run=") {
		line = c.Call.without("retry-failed").line(c.Call.Verb, "", c.Cause.Subject)
	}
	return onlyIf(c.Cause.Subject != "" && c.Call.Repeats, report.Command{Purpose: "undo the deploy before", Line: line})
}

// undoOwn repeats a bare --run, which the call has with the name of its run.
func undoOwn(c Case) report.Command {
	return onlyIf(c.Call.Repeats, report.Command{Purpose: "undo yours", Line: c.Call.line(c.Call.Verb, "")})
}

// byName repeats a rollback for a node that was spared.
func byName(c Case) report.Command {
	return onlyIf(c.Call.Repeats, report.Command{Purpose: "roll back anyway", Line: c.Call.Naming(cmp.Or(c.Selector, c.Node))})
}

// Naming repeats the call for one node.
func (c Call) Naming(node string) string {
	return c.without("retry-failed", "on", "exclude", "all").line(c.Verb, node)
}

// withoutSteps is not for plan, which has no such flag.
func withoutSteps(c Case) report.Command {
	c.Call.Retries = false // nobody has looked at the steps of the other failed nodes
	return onlyIf(c.Call.Verb != "plan", c.repeat("skip steps", "--no-steps"))
}

// ifRollbackStays corrects the advice for a good result if that is of a rollback which has changed nothing.
func (a Advice) ifRollbackStays(c Case) Advice {
	if !c.Rollback || c.Verdict != verdict.Unchanged {
		return a
	}
	a.Meaning = "The rollback had nothing to undo on this host."
	if c.Cause.Kind == cause.Spared && c.Call.Repeats {
		a.Commands = []report.Command{byName(c)}
	}
	return a
}

// UndoRun is the command that undoes the run with this name; empty if it would not reach the same hosts. rebooted says that
// hosts have booted their new systems.
func (c Call) UndoRun(name string, rebooted bool, losses ...danger.Danger) string {
	if !c.Reaches {
		return ""
	}
	more := append([]string{"--run=" + name}, accepting(losses)...)
	if rebooted {
		more = append(more, "--reboot=needed")
	} else if given := c.only("reboot").Flags; len(given) > 0 && given[0].Words[0] != "--reboot" {
		more = append(more, given[0].Words...) // never or needed; the map may say always
	}
	return c.only(slices.Concat(loginFlags, []string{"no-steps", "no-secrets", "report"})...).selecting("rollback", more...)
}

// WithoutMap are the verbs that can work on a --target-host without a flake.
var WithoutMap = []string{"rollback", "freeze", "status", "generations", "history", "logs"}

// stuckReload offers no restart, because the usual case is dbus-broker, whose restart breaks its clients.
const stuckReload = "The reload fails with the older system too, so the running service is probably stuck. Reboot the host."

// rebootHost is a plain reboot if that starts the wanted system, because --reboot leaves a host alone that has booted it once.
func rebootHost(c Case) report.Command {
	if c.OnDeployer || c.State.Boots != verdict.Wanted {
		return rebootInstead(c)
	}
	return onHost("reboot", "systemctl", "reboot")(c)
}
