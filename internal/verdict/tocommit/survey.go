package tocommit

import (
	"slices"
	"strings"

	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Commit is what the hosts together know about a commit.
type Commit struct {
	// Hash is the whole hash. It is empty unless exactly one recorded commit fits, and Rivals lists them if several do.
	Hash   string
	Rivals []string
	// Runs are the runs that have deployed it, the newest first.
	Runs []host.RunRecord
	// Others says how other commits relate to it, by hash. [Survey] goes by their dates, and git may know better.
	Others map[string]Order
}

// Order says whether another commit comes before or after this one. It is 0 if nothing shows that.
type Order int

const (
	Earlier Order = iota + 1
	Later
)

// Survey looks for the commit whose hash begins with prefix. A deploy with uncommitted changes has no commit.
func Survey(prefix string, fleet []Records) Commit {
	hashes := slices.DeleteFunc(Recorded(fleet), func(hash string) bool { return !strings.HasPrefix(hash, prefix) })
	if len(hashes) != 1 {
		return Commit{Rivals: hashes}
	}
	c := Commit{Hash: hashes[0], Others: byDates(hashes[0], fleet)}
	for _, r := range fleet {
		for _, run := range r.runs() {
			if run.Commit == c.Hash && !slices.Contains(c.Runs, run) {
				c.Runs = append(c.Runs, run)
			}
		}
	}
	slices.SortStableFunc(c.Runs, func(a, b host.RunRecord) int { return b.Time.Compare(a.Time) })
	return c
}

// byDates orders the commits of the deploy records around one of them.
func byDates(hash string, fleet []Records) map[string]Order {
	dates := map[string]time.Time{}
	for _, r := range fleet {
		for _, o := range r.Origins {
			revisions := o.Matches()
			if o.Deployed != nil && o.Deployed.Revision != nil {
				revisions = append(slices.Clone(revisions), *o.Deployed.Revision)
			}
			for _, revision := range revisions {
				if commit := revision.CleanCommit(); commit != "" && !revision.Committed.IsZero() {
					dates[commit] = revision.Committed
				}
			}
		}
	}
	order, own := map[string]Order{}, dates[hash]
	for other, date := range dates {
		switch {
		case own.IsZero():
		case date.Before(own):
			order[other] = Earlier
		case date.After(own):
			order[other] = Later
		}
	}
	return order
}

// Recorded returns the sorted hashes of all commits in the records.
func Recorded(fleet []Records) (hashes []string) {
	for _, r := range fleet {
		for _, run := range r.runs() {
			hashes = append(hashes, run.Commit)
		}
		for _, o := range r.Origins {
			for _, match := range o.Matches() {
				hashes = append(hashes, match.CleanCommit())
			}
		}
	}
	hashes = slices.DeleteFunc(hashes, func(hash string) bool { return !(&host.Revision{Commit: hash}).Valid() })
	slices.Sort(hashes)
	return slices.Compact(hashes)
}

// runs returns the runs in the history, and those of which only a deploy record is left.
func (r Records) runs() (all []host.RunRecord) {
	for _, e := range r.events() {
		if e.commit() != "" {
			all = append(all, *e.first.Run)
		}
	}
	for _, rotation := range r.Rotations {
		all = append(all, *rotation.Run)
	}
	for _, o := range r.Origins {
		if o.Deployed == nil {
			continue
		}
		commit := o.Deployed.Revision.CleanCommit()
		if !slices.ContainsFunc(all, func(run host.RunRecord) bool { return run.Commit == commit }) {
			all = append(all, host.RunRecord{Time: o.Deployed.Time, Commit: commit, By: o.Deployed.Deployer})
		}
	}
	return all
}
