package main

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// withEmptyState begins a script whose command has no reports, and leaves no file for the census to find.
const withEmptyState = `state=$(mktemp -d); trap 'rm -r "$state"' EXIT; XDG_STATE_HOME=$state `

// checkStory runs status and plan without this deployer's reports, on the hosts that have come to rest after a failure. It returns
// where they contradict the host or the result.
func (g *group) checkStory(ctx context.Context, deploys []*deploy) (wrong []string, err error) {
	for _, d := range deploys {
		if !d.definite() || d.good() || d.way == two || d.way == profiles {
			continue
		}
		var answers report.Record
		for _, verb := range []string{"status", "plan"} {
			script := withEmptyState + fmt.Sprintf("deploy-ssh %s %s --json", verb, d.way.nodeMap(g.round))
			out, err := g.runOn(ctx, []*deploy{d}, script)
			if err != nil {
				return nil, err
			}
			for line := range strings.Lines(out.Stdout) {
				if err := json.Unmarshal([]byte(line), &answers); err != nil {
					return nil, fmt.Errorf("the output of %s: %w", verb, err)
				}
			}
		}
		if answers.Status == nil || answers.Planned == nil {
			return nil, fmt.Errorf("status or plan says nothing about %s", d.target.Name)
		}
		for _, lie := range d.judgeStory(*answers.Status, *answers.Planned) {
			wrong = append(wrong, fmt.Sprintf("%s: %s\n  status: %v %v\n%v", d.target.Name, lie, answers.Status.Findings, answers.Status.Commands, d))
		}
	}
	return wrong, nil
}

var systemRollback = regexp.MustCompile(`\{go back deploy-ssh rollback \S+ (?:--on )?\w[\w-]* [^}]*?(--to \d+)`)

// offeredRollback is the flag that names the target of the system's rollback among some commands; empty without one.
func offeredRollback(commands []report.Command) string {
	if found := systemRollback.FindStringSubmatch(fmt.Sprint(commands)); found != nil {
		return found[1]
	}
	return ""
}

func (d *deploy) judgeStory(st report.Status, plan report.Planned) (broken findings) {
	if st.Verdict != "" || st.Condition == report.Deploying { // the fault may still keep us out, or have left a lock
		return nil
	}
	must := broken.unless
	must(st.Running == d.after.Runs && (st.BootEntry == "" || st.BootEntry == d.after.Boots), "status is wrong about what runs or boots")
	must(plan.Now == nil || plan.Now.Systems == st.Systems, "plan and status see different systems")
	must(st.Condition != report.Broken || len(st.Commands) > 0, "a broken host has no next step")
	advised := offeredRollback(d.result.Commands)
	isAsLeft := d.result.To != nil && *d.result.To == st.Systems && !d.cut()
	if advised != "" && isAsLeft && d.way != rollback && st.Condition == report.Broken {
		must(offeredRollback(st.Commands) == advised, "status doesn't offer the result's rollback")
	}
	return broken
}
