package advice

import (
	"slices"
	"strings"

	"cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// This file has the commands for rollback --to COMMIT and --freeze.

// Commit is what the advice knows about the commit that a host can't be rolled back to.
type Commit struct {
	// Map refers to the node map at that commit; empty if the checkout doesn't have it.
	Map string
	// Earlier is the nearest ancestor that the hosts know, if they don't know the commit itself.
	Earlier string
	// IsFrozen says that the host would refuse a deploy.
	IsFrozen bool
	// HasNewerSecrets says that the commit may have values that have been replaced since, perhaps because they leaked.
	HasNewerSecrets bool
}

// commitOutOfReach is for a host that has no generation to go to.
var commitOutOfReach = row{
	next:     "Check out that commit and deploy it with --overwrite, or choose a generation with --to.",
	commands: []command{toEarlierCommit, liftForCommit, deployCommit, freezeAfterCommit, generations},
}

// deployCommit needs --overwrite, because the host has a newer commit.
func deployCommit(c Case) report.Command {
	c.Call.Ref = c.Commit.Map
	c.Node = cmp.Or(c.Selector, c.Node)
	more := []string{"--overwrite"}
	if c.Commit.HasNewerSecrets {
		c.Call = c.Call.without("no-secrets")
		more = append(more, "--no-secrets")
	}
	return onlyIf(c.Commit.Map != "", c.other("deploy it", "apply", slices.Concat(loginFlags, []string{"goal", "no-secrets", "no-steps"}), more...))
}

func liftForCommit(c Case) report.Command { return onlyIf(c.Commit.IsFrozen, liftFreeze(c)) }

// freezeAfterCommit keeps CI from deploying the bad commit again.
func freezeAfterCommit(c Case) report.Command {
	return onlyIf(c.Commit.IsFrozen, c.other("then", "freeze", loginFlags, "--reason", "rolled back"))
}

// toEarlierCommit repeats the rollback with its selection.
func toEarlierCommit(c Case) report.Command {
	if c.Commit.Earlier == "" || !c.Call.Repeats {
		return report.Command{}
	}
	line := c.Call.without("to").line(c.Call.Verb, "", "--to", c.Commit.Earlier[:12])
	return report.Command{Purpose: "go earlier", Line: line}
}

// Lifting is the command that lifts the freezes that the call has set on these nodes; empty if it would not reach them. It uses the
// call's own selection if that has no other frozen host.
func (c Call) Lifting(nodes []string, othersAreFrozen bool) string {
	if !c.Reaches {
		return ""
	}
	selection := c.only("on", "exclude", "all", "local", "target-host").Flags
	selectsByFlags := len(selection) > 0 && len(c.only("run", "retry-failed").Flags) == 0
	if selectsByFlags && c.Repeats && !othersAreFrozen {
		return c.only(slices.Concat(loginFlags, []string{"on", "exclude", "all"})...).line("freeze", "", "--lift")
	}
	return c.only(loginFlags...).line("freeze", strings.Join(nodes, ","), "--lift")
}
