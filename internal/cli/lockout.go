package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// explainLockout adds a note to a node's last record if an earlier deploy has locked us out of its host.
func (o *output) explainLockout(r report.Record) {
	note := func(node string, v verdict.Verdict, notes *[]string) {
		if !slices.Contains([]verdict.Verdict{verdict.Skipped, verdict.Unreachable, verdict.LoginRefused, verdict.HostKeyRefused, verdict.ElevationRefused}, v) {
			return
		}
		if last := o.history.Lockout(node); last.Verdict == verdict.Unknown {
			text := fmt.Sprintf("the deploy of %s lost contact with this host (unknown) and may have cut it off; no deploy has reached it since", report.When(last.Time))
			if v == verdict.Unreachable {
				text += ". If it is only offline, --skip-offline skips it"
			}
			*notes = append(slices.Clip(*notes), text)
		} else if last.Verdict != "" {
			why, _, _ := strings.Cut(last.Reason, "\n")
			*notes = append(slices.Clip(*notes), fmt.Sprintf("logins stopped working with the deploy of %s (no-login: %s). "+
				"If it changed the address, port, key or password on purpose, update the node's settings; otherwise use the host's console", report.When(last.Time), why))
		}
	}
	switch {
	case r.Result != nil:
		note(r.Result.Node, r.Result.Verdict, &r.Result.Notes)
	case r.Status != nil:
		note(r.Status.Node, r.Status.Verdict, &r.Status.Notes)
	case r.Generations != nil:
		note(r.Generations.Node, r.Generations.Verdict, &r.Generations.Notes)
	case r.Planned != nil:
		note(r.Planned.Node, r.Planned.Verdict, &r.Planned.Warnings)
	}
}
