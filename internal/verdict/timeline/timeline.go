// Package timeline turns the records of hosts into the history of their fleet. It is pure.
package timeline

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// Kind says what a change was.
type Kind string

const (
	Deploy    Kind = "deploy"
	Rollback  Kind = "rollback"
	Secrets   Kind = "secrets"
	OtherTool Kind = "other-tool"
	Freeze    Kind = "freeze"
	Lift      Kind = "lift"
)

// kinds names those of package lastchange.
var kinds = map[lastchange.Kind]Kind{"": Deploy, lastchange.Rollback: Rollback, lastchange.Rotation: Secrets, lastchange.OtherTool: OtherTool}

// Change is one change of a fleet.
type Change struct {
	// Time is when its first run began, by the deployer's clock. For another tool's switch it is by the host's.
	Time time.Time `json:"time"`
	// Kind is "deploy", "rollback", "secrets", "other-tool", "freeze", or "lift" for the end of a freeze.
	Kind Kind `json:"kind"`
	// By has everybody who has run it, as far as the hosts remember.
	By []host.Deployer `json:"by,omitempty"`
	// Revisions are the commits that it brought or returned to, with "-dirty" if files differed.
	Revisions []string `json:"revisions,omitempty"`
	// Subjects has the first line of each commit's message, by revision, if the checkout has that commit.
	Subjects map[string]string `json:"subjects,omitempty"`
	// Reason is that of a freeze.
	Reason string `json:"reason,omitempty"`
	// Runs are the names that rollback --run takes, the oldest first.
	Runs []string `json:"runs,omitempty"`
	// Hosts has an entry for each system and profile that it has changed.
	Hosts []Outcome `json:"hosts"`
}

// Outcome is how a change has ended on one host.
type Outcome struct {
	Node string `json:"node"`
	// Profile is empty for the NixOS system and for secrets.
	Profile string `json:"profile,omitempty"`
	// Result is a verdict if the host's records show one. Otherwise it is "activated" for a system that got no boot entry, "undone" for
	// such a system that the host has left by itself, "deploying", "unfinished", "failed", "failed-late", "frozen" or "lifted".
	Result string `json:"result"`
	// Time is when the run with that result began. It can be days after the change's, as for a host that has caught up.
	Time time.Time `json:"time"`
}

// Entry is what one run did to the system, one profile or the secrets of a host.
type Entry struct {
	deploy lastchange.Deploy
	Outcome
	revision string
}

// Changes groups the entries of all hosts as a rollback would, and returns the newest change first.
func Changes(entries []Entry) []Change {
	all := []Change{}
	for _, group := range slices.Backward(lastchange.Group(entries, func(e Entry) lastchange.Deploy { return e.deploy })) {
		c := Change{Time: group[0].deploy.Time, Kind: kinds[group[0].deploy.Kind]}
		for _, e := range group {
			c.add(e)
		}
		slices.SortStableFunc(c.Hosts, func(a, b Outcome) int { return cmp.Compare(a.Node, b.Node) })
		all = append(all, c)
	}
	return all
}

// Commits are the revisions of some changes without their "-dirty".
func Commits(changes []Change) (all []string) {
	for _, c := range changes {
		all = append(all, lists.Map(c.Revisions, CommitOf)...)
	}
	return all
}

// CommitOf returns the commit of a revision, which may have had uncommitted changes.
func CommitOf(revision string) string { return strings.TrimSuffix(revision, "-dirty") }

// AddSubjects gives the changes the subjects of their commits.
func AddSubjects(changes []Change, byCommit map[string]string) {
	for i, c := range changes {
		changes[i].Subjects = map[string]string{}
		for _, revision := range c.Revisions {
			if subject := byCommit[CommitOf(revision)]; subject != "" {
				changes[i].Subjects[revision] = subject
			}
		}
	}
}

// LastTime is when the change last reached a host.
func (c Change) LastTime() time.Time {
	last := c.Time
	for _, o := range c.Hosts {
		if o.Time.After(last) {
			last = o.Time
		}
	}
	return last
}

// add adds a later entry. A retry replaces the result of the run before it.
func (c *Change) add(e Entry) {
	c.By = addNew(c.By, e.deploy.By.Plain())
	c.Revisions = addNew(c.Revisions, host.PlainName(e.revision))
	if host.IsRunName(e.deploy.ID) && c.Kind == Deploy {
		c.Runs = addNew(c.Runs, e.deploy.ID)
	}
	e.Time = e.deploy.Time
	i := slices.IndexFunc(c.Hosts, func(o Outcome) bool { return o.Node == e.Node && o.Profile == e.Profile })
	switch {
	case i < 0:
		c.Hosts = append(c.Hosts, e.Outcome)
	case e.deploy.Kind != lastchange.Rotation: // the system that came with the secrets says more
		c.Hosts[i] = e.Outcome
	}
}

// addNew appends a value unless it is empty or in the list.
func addNew[T comparable](list []T, value T) []T {
	var empty T
	if value == empty || slices.Contains(list, value) {
		return list
	}
	return append(list, value)
}
