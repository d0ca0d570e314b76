package oracle

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/history"
)

// JudgeEnd checks an episode of one apply without faults. It must have brought the host to the newest commit, or refused for a true reason.
func (o *Oracle) JudgeEnd(e Episode) []Finding {
	run := e.Runs[0]
	if o.hasArrived(e) || o.isTrulyRefused(e) {
		return nil
	}
	text := fmt.Sprintf("the newest commit is %s, but the host runs %s and boots %s, with %v; exit code %d, %s: %.200q",
		e.Head.Label(), e.Host.Runs, e.Host.Boots, o.inUse(e.Host), run.Exit, run.Verdict, run.Reason)
	return []Finding{{Stuck, text}}
}

func (o *Oracle) hasArrived(e Episode) bool {
	hasSystem := e.Host.Runs == e.Head.Label() && e.Host.Boots == e.Head.Label()
	hasService := e.Host.Answers != nil && *e.Host.Answers == o.place(e.Head)
	return e.Runs[0].Exit == 0 && hasSystem && hasService
}

// isTrulyRefused reports whether the commit would harm the orders, and the run has said so and left the host alone.
func (o *Oracle) isTrulyRefused(e Episode) bool {
	run := e.Runs[0]
	used := o.inUse(e.Host)
	dataMajor := e.Host.Disk[used.Folder].Major
	isDowngrade := dataMajor > e.Head.Major
	if isDowngrade && o.isTooOld(e.Host) {
		// An automatic rollback has done the harm already, and this commit can't repair it.
		return run.Exit != 0
	}
	isRefused := run.Exit != 0 && len(e.Switches) == 0 && slices.Contains([]string{"refused", "before-failed"}, run.Verdict)
	if !isRefused {
		return false
	}
	if isDowngrade && strings.Contains(run.Reason, fmt.Sprintf("%d.0", dataMajor)) {
		return true
	}
	return o.wouldAbandon(e.Head, used.Folder) && (names(run.Reason, used.Folder) || names(run.Reason, o.place(e.Head).Folder) || o.namesWorker(e))
}

// wouldAbandon reports whether a commit gives the service another folder, without one complete line that leads there from this one.
func (o *Oracle) wouldAbandon(c history.Config, folder string) bool {
	from := slices.Index(o.history.Folders(), folder)
	hasLine := from == c.Folder()-1 && c.Lines[from] == history.CompleteLine
	return from != c.Folder() && !hasLine
}

func (o *Oracle) namesWorker(e Episode) bool {
	return slices.Contains(e.Head.Lines, history.PartialLine) && strings.Contains(e.Runs[0].Reason, "worker")
}
