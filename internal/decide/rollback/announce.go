package rollback

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// This file has the sentences about the survey.

// Announce returns the first lines of a rollback without names. naming makes the command that rolls one node back.
func (r *Request) Announce(naming func(node string) string) (lines []string) {
	decision := r.Decision
	var going, staying []string
	for _, node := range r.Unnamed {
		switch action := decision.Actions[node]; {
		case action == lastchange.Undo:
			going = append(going, node)
		case action != lastchange.RefuseRotation && decision.Unread[node] == nil:
			staying = append(staying, node)
		}
	}
	if len(decision.Future) > 0 {
		lines = append(lines, "warning: a change on "+report.Some(decision.Future)+" is dated in the future, so the order of changes may be wrong; check the clocks")
	}
	switch kept := decision.Kept; {
	case len(decision.Runs) > 0:
		lines = append(lines, "undoing "+describeChange(decision.Runs[0])+", on "+cmp.Or(report.Some(going), "the hosts that still have it"))
		if len(kept) > 0 {
			lines = append(lines, "warning: these have no earlier version on their hosts, so they stay: "+describeKept(kept))
		}
	case len(kept) > 0:
		return append(lines, "the last change can't be undone: "+describeChange(kept[len(kept)-1])+", which changed "+describeKept(kept))
	case len(staying) > 0:
		lines = append(lines, "your last deploy changed none of the selected systems")
	}
	if unknown := decision.Unknown(); len(going) > 0 && len(unknown) > 0 && len(r.Evidence.Retried) == 0 {
		lines = append(lines, "warning: can't read "+report.Some(unknown)+", which may have a newer change")
	}
	if len(staying) > 0 {
		lines = append(lines, "not rolling back "+report.Some(staying)+"; to take one back: "+naming(staying[0]))
	}
	return lines
}

// describeKept lists secrets and profiles with their nodes.
func describeKept(kept []lastchange.Deploy) string {
	var all []string
	for _, d := range kept {
		if d.Kind != lastchange.Rotation {
			all = append(all, "the profile "+d.Part+" on "+d.Node)
		}
		for _, name := range d.Secrets {
			all = append(all, "the secret "+host.PlainName(name)+" on "+d.Node)
		}
	}
	return report.Some(slices.Compact(slices.Sorted(slices.Values(all))))
}

func describeChange(d lastchange.Deploy) string {
	text := "the deploy"
	switch {
	case d.Kind == lastchange.OtherTool:
		return "what another tool has installed"
	case d.Kind == lastchange.FailedRotation:
		text = "the failed change of secrets or specialisation"
	case d.Commit != "":
		text = fmt.Sprintf("commit %.8s, deployed", host.PlainName(d.Commit))
	}
	if d.By.User != "" {
		text += " by " + host.PlainName(d.By.Person())
	}
	return text + " at " + report.When(d.Time)
}
