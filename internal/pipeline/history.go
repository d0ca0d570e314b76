package pipeline

import (
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"slices"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// History is the kept runs of a map. It reads them only when it is asked, and a run works without them, so it skips those
// that it can't read. The zero value has none.
type History struct {
	// runs are the newest first.
	runs         iter.Seq[history.Run]
	lockouts     func() map[string]report.Result
	attemptMarks []string
}

// Recall returns the history of the map with this [MapSum]; given is the value of --report.
func Recall(d Deployer, given, mapSum string) History {
	return History{runsOf(d, given, mapSum), sync.OnceValue(func() map[string]report.Result {
		runs := slices.Collect(runsOf(d, given, mapSum))
		if given != "" {
			runs = slices.AppendSeq(runs, runsOf(d, "", mapSum)) // a lockout counts also if this run reports elsewhere
		}
		return history.Lockouts(runs)
	}), AttemptMarks(d, given, mapSum)}
}

// AttemptMarks are empty folders that exist until a deploy of the map succeeds, so that "apply || rollback" doesn't undo the
// deploy before. Their time is the deploy's. One is always in the usual folder, because only one of the two may have --report.
func AttemptMarks(d Deployer, given, mapSum string) (marks []string) {
	for _, place := range slices.Compact([]string{"", given}) {
		if dir, err := ReportDir(d, place); err == nil {
			marks = append(marks, filepath.Join(dir, "attempt-"+mapSum))
		}
	}
	return marks
}

// Lockout returns the earlier result that may be why the node's host lets nobody in; without a verdict if there is none.
func (h History) Lockout(node string) report.Result {
	if h.lockouts == nil {
		return report.Result{}
	}
	return h.lockouts()[node]
}

// neverReached reports whether no kept run has had an answer from the node's host, as on a new CI runner.
func (h History) neverReached(node string) bool {
	hasAnswered := func(r report.Result) bool { return r.Node == node && r.From != nil }
	return h.runs == nil || !slices.ContainsFunc(slices.Collect(h.runs), func(run history.Run) bool { return slices.ContainsFunc(run.Results, hasAnswered) })
}

// runsOf are the kept runs of a map, the newest first.
func runsOf(d Deployer, given, mapSum string) iter.Seq[history.Run] {
	return func(yield func(history.Run) bool) {
		dir, heads, _ := Reports(d, given)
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

// guessChanges returns the forecast as a note, unless the real plan follows.
func (p *Pipeline) guessChanges() []string {
	if p.Ask.ShowsPlan != nil && p.Ask.ShowsPlan() {
		return nil
	}
	return p.Past.History.forecast(p.Job.Goal, p.online())
}

// forecast says how many hosts a deploy will change, if they are more than last time. It asks the kept reports, because
// it speaks before the systems are built and the hosts are read.
func (h History) forecast(goal job.Goal, nodes []nodemap.Node) []string {
	if h.runs == nil || len(nodes) < 2 || effect(string(goal)) != changes {
		return nil
	}
	wanted := map[string]string{}
	for _, n := range nodes {
		wanted[n.Name] = n.Toplevel.String()
	}
	changing, before := history.Forecast(func(yield func(history.Run) bool) {
		h.runs(func(run history.Run) bool {
			return effect(run.Goal) != changes || run.Goal == report.GoalSecrets || yield(run)
		})
	}, wanted)
	if before == 0 || changing <= before {
		return nil
	}
	return []string{fmt.Sprintf("%d hosts will probably change; your last deploy changed %d", changing, before)}
}

// ReportDir is the directory of the runs' reports; given is the value of --report.
func ReportDir(d Deployer, given string) (string, error) {
	switch state, home := d.Getenv("XDG_STATE_HOME"), d.Getenv("HOME"); {
	case given != "":
		return filepath.Abs(d.Path(given))
	case filepath.IsAbs(state):
		return filepath.Join(state, "deploy-ssh"), nil
	case filepath.IsAbs(home):
		return filepath.Join(home, ".local/state/deploy-ssh"), nil
	}
	return "", errors.New("neither XDG_STATE_HOME nor HOME is an absolute path; pass a directory with --report DIR")
}

// Reports returns the [ReportDir] and the heads of the reports in it.
func Reports(d Deployer, given string) (dir string, heads []history.Run, err error) {
	if dir, err = ReportDir(d, given); err == nil {
		heads, err = history.Heads(dir)
	}
	return dir, heads, err
}
