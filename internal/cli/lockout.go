package cli

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// explainLockout adds a note to a node's last record if an earlier deploy has locked us out of its host.
func (o *output) explainLockout(r report.Record) {
	note := func(node string, v verdict.Verdict) message.Notes {
		if !slices.Contains([]verdict.Verdict{verdict.Skipped, verdict.Unreachable, verdict.LoginRefused, verdict.HostKeyRefused, verdict.ElevationRefused}, v) {
			return nil
		}
		switch last := o.history.Lockout(node); last.Verdict {
		case "":
			return nil
		case verdict.Unknown:
			text := fmt.Sprintf("the deploy of %s lost contact with this host (unknown) and may have cut it off; no deploy has reached it since", report.When(last.Time))
			if v == verdict.Unreachable {
				text += ". If it is only offline, --skip-offline skips it"
			}
			return message.Each(text)
		default:
			return message.Notes{message.Of("logins stopped working with the deploy of "+report.When(last.Time)+" (no-login: ", last.Reason.FirstLine(),
				"). If it changed the address, port, key or password on purpose, update the node's settings; otherwise use the host's console")}
		}
	}
	switch {
	case r.Result != nil:
		r.Result.Notes = append(slices.Clip(r.Result.Notes), note(r.Result.Node, r.Result.Verdict)...)
	case r.Status != nil:
		r.Status.Notes = append(slices.Clip(r.Status.Notes), note(r.Status.Node, r.Status.Verdict).Whole()...)
	case r.Generations != nil:
		r.Generations.Notes = append(slices.Clip(r.Generations.Notes), note(r.Generations.Node, r.Generations.Verdict).Whole()...)
	case r.Planned != nil:
		r.Planned.Warnings = append(slices.Clip(r.Planned.Warnings), note(r.Planned.Node, r.Planned.Verdict)...)
	}
}
