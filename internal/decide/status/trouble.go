package status

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// Trouble is the answer of deploy/trouble.sh.
type Trouble struct {
	// Recovered services have outlived their earlier runs, and Looping ones keep crashing.
	Recovered, Looping []string
	// Followers are down because they need a failed unit.
	Followers []string
	// FailedAt says when the failed units got into that state, and when the crashing ones last restarted, by the host's clock.
	// It lacks those that were crashing before the last deploy.
	FailedAt map[string]time.Time
	// Log is the end of a failed switch's output.
	Log diagnosis.Excerpt
}

// TroubleInputs are the inputs of that script; nil if it has nothing to look at.
func (r Readings) TroubleInputs() shell.Vars {
	h, a := r.Plan.Host, r.Plan.Assessment
	log, old, deployed := "", "", int64(0)
	hasFailedSnippet := a.Failure != nil && a.Failure.Snippet != ""
	if (a.EntryFailed || hasFailedSnippet) && r.mayQuote() {
		log = h.FailedLog()
	}
	if r.isDeploying() || (log == "" && len(a.Failed)+len(a.Crashing) == 0) {
		return nil
	}
	if o := runningOrigin(h); o.Deployed != nil && o.RolledBack == nil && a.History != nil {
		old, deployed = a.History.Before(h.BaseOf(h.Running)).System, o.Deployed.Time.Unix()
	}
	return shell.Vars{
		"failed": strings.Join(a.Failed, " "), "crashing": strings.Join(a.Crashing, " "), "old": old, "new": h.Running, "deployed": deployed, "log": log,
	}
}

func runningOrigin(h host.Host) host.Origin {
	for _, o := range h.Origins {
		if o.System == h.Running {
			return o
		}
	}
	return host.Origin{}
}

// WithTrouble adds the script's answer, and corrects the assessment by it: a service that has recovered no longer crashes, and one
// that has never stayed up since a deploy changed it counts against that deploy.
func (r Readings) WithTrouble(answer string, hide func(string) string) Readings {
	said := map[string][]string{}
	for line := range strings.Lines(answer) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		said[name] = append(said[name], value)
	}
	p, h := *r.Plan, r.Plan.Host
	r.Trouble = Trouble{
		Recovered: lists.Intersect(p.Assessment.Crashing, said["recovered"]), Looping: said["looping"], Followers: said["follows"], FailedAt: parseTimes(said["failed-at"]),
		Log: diagnosis.LastLines(strings.Split(hide(strings.Join(said["log"], "\n")), "\n")),
	}
	for _, unit := range lists.Intersect(p.Assessment.Crashing, said["crashed-before"]) {
		delete(r.Trouble.FailedAt, unit)
	}
	h.Restarting = lists.Without(h.Restarting, r.Trouble.Recovered)
	a := verdict.Assess(h, r.Node.Ignores)
	if loops := lists.Intersect(slices.Concat(a.Failed, a.Crashing), said["never-steady"]); len(loops) > 0 && a.History != nil {
		a.Blamed = append(a.Blamed, loops...)
		a.StillFails = true
		if mayAddRollback(a) {
			a.Rollback = verdict.RollbackTo(h, a.History.Before(h.BaseOf(h.Running)))
		}
	}
	p.Assessment = a
	r.Plan = &p
	return r
}

// mayAddRollback is false if the host already has a better rollback, or if one would lead further away from the data.
func mayAddRollback(a verdict.Assessment) bool {
	return a.Rollback.System == "" && len(a.FailedDowngrades)+len(a.Downgraded) == 0
}

// parseTimes reads lines "UNIT @SECONDS".
func parseTimes(lines []string) map[string]time.Time {
	times := map[string]time.Time{}
	for _, line := range lines {
		unit, text, _ := strings.Cut(line, " @")
		if seconds, err := strconv.ParseInt(text, 10, 64); err == nil {
			times[unit] = time.Unix(seconds, 0)
		}
	}
	return times
}
