package cli

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// recall lets the run consult the kept reports of a map; given is the value of --report. It reads them
// only when it needs them. A run works without them, so it skips those that it can't read.
func (o *output) recall(p Process, given, mapSum string) {
	o.earlier = runsOf(p, given, mapSum)
	o.lockouts = sync.OnceValue(func() map[string]report.Result {
		runs := slices.Collect(o.earlier)
		if given != "" {
			runs = slices.AppendSeq(runs, runsOf(p, "", mapSum)) // a lockout counts also if this run reports elsewhere
		}
		return history.Lockouts(runs)
	})
}

// runsOf are the kept runs of a map, the newest first.
func runsOf(p Process, given, mapSum string) iter.Seq[history.Run] {
	return func(yield func(history.Run) bool) {
		dir, err := reportDir(p, given)
		if err != nil {
			return
		}
		heads, _ := history.Heads(dir)
		for _, head := range heads {
			if head.Map != mapSum {
				continue
			}
			if runs, _ := history.Load(dir, head); len(runs) > 0 && !yield(runs[0]) {
				return
			}
		}
	}
}

// cutOff reports whether an earlier deploy may be why the node's host is silent.
func (o *output) cutOff(node string) bool {
	return o.lockouts()[node].Verdict != ""
}

// explainLockout adds a note to a node's last record if an earlier deploy has locked us out of its host.
func (o *output) explainLockout(r report.Record) {
	note := func(node string, v verdict.Verdict, notes *[]string) {
		if o.lockouts == nil || !slices.Contains([]verdict.Verdict{verdict.Skipped, verdict.Unreachable, verdict.LoginRefused, verdict.HostKeyRefused, verdict.ElevationRefused}, v) {
			return
		}
		if last, ok := o.lockouts()[node]; last.Verdict == verdict.Unknown {
			text := fmt.Sprintf("the deploy of %s ended as unknown and may have cut the host off: no deploy has settled that since", when(last.Time))
			if v == verdict.Unreachable {
				text += ". If it is only offline, --skip-offline skips it"
			}
			*notes = append(slices.Clip(*notes), text)
		} else if ok {
			why, _, _ := strings.Cut(last.Reason, "\n")
			*notes = append(slices.Clip(*notes), fmt.Sprintf("logins stopped working with the deploy of %s (no-login: %s). "+
				"If it changed the address, port, key or password on purpose, update the node's settings; otherwise use the host's console", when(last.Time), why))
		}
	}
	switch {
	case r.Result != nil:
		note(r.Result.Node, r.Result.Verdict, &r.Result.Notes)
	case r.Status != nil:
		note(r.Status.Node, r.Status.Verdict, &r.Status.Notes)
	case r.Planned != nil:
		note(r.Planned.Node, r.Planned.Verdict, &r.Planned.Warnings)
	}
}
