package host

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Origin is what a host remembers about one of its systems.
type Origin struct {
	// System is the toplevel, or the package of the other profile that Profile names.
	System  string `json:"system"`
	Profile string `json:"-"`
	// Deployed is the deploy that brought it; nil if deploy-ssh did not.
	Deployed *Stamp `json:"deployed,omitempty"`
	// RolledBack is the rollback that returned the host to it; nil without one.
	RolledBack *Stamp `json:"rolledBack,omitempty"`
	// Foreign is when another tool installed it, if that was after the first deploy of deploy-ssh.
	Foreign *time.Time `json:"foreign,omitempty"`
}

// Stamp is the deploy record that a deploy or a rollback leaves on a host. It has no flake URL, which can contain a password.
type Stamp struct {
	Deployer
	// Node is the node as which the host was deployed; empty if an earlier release wrote the record.
	Node string `json:"node,omitempty"`
	// Time is when it switched the host, by the deployer's clock.
	Time time.Time `json:"time"`
	// Revision is that of the flake; nil without git, for a store path and for a rollback.
	Revision *Revision `json:"revision,omitempty"`
	// Branch is the remote's branch that had the revision then, [MainBranch] or [NoBranch]. It is empty for a commit that was
	// not pushed, and in the records of earlier releases.
	Branch string `json:"-"`
	// Checks has digests of the health checks that the host was deployed with; nil if the record doesn't say. A deploy that keeps
	// the record adds its new ones in a further line.
	Checks []uint32 `json:"-"`
	// Left are the systems that a rollback took the host away from.
	Left []string `json:"left,omitempty"`
	// LeftWorking says that nothing speaks against those systems: the rollback took a fleet back to a commit, and this host was well.
	LeftWorking bool `json:"-"`
	// Matches are commits that have since found their own system or secrets in place. A deploy that contains one undoes nothing.
	// The host keeps them as further lines of the record.
	Matches []Revision `json:"-"`
}

const (
	// MainBranch stands for the remote's main branch, whatever that is called.
	MainBranch = "HEAD"
	// NoBranch stands for a commit that was fetched without its branch and history, as CI does for a tag.
	NoBranch = "[detached]"
)

// Deployer says who deploys, and from where.
type Deployer struct {
	// User is the login name on the deployer, and Machine the deployer's host name.
	User    string `json:"user"`
	Machine string `json:"machine"`
	// Author is git's user.name there; empty without one.
	Author string `json:"author,omitempty"`
	// Actor is the person who started a CI job. It is only for display, so comparisons must leave it out.
	Actor string `json:"actor,omitempty"`
	// CI says that this was a job of a CI service, and Link is that job's web page, if the service names one.
	CI   bool   `json:"ci,omitempty"`
	Link string `json:"link,omitempty"`
	// Disposable says that the machine is a CI runner that lasts for one job. Those of other jobs often have the same name.
	Disposable bool `json:"-"`
}

// Revision is a state of a flake in git.
type Revision struct {
	// Commit is the whole hash, and Committed its date.
	Commit    string    `json:"commit"`
	Committed time.Time `json:"committed"`
	// Dirty is set if files differed from the commit.
	Dirty bool `json:"dirty,omitempty"`
}

var commitHash = regexp.MustCompile(`^([0-9a-f]{40}|[0-9a-f]{64})$`)

// Valid reports whether the revision names a commit by its hash, which git can't take for anything else.
func (r *Revision) Valid() bool { return r != nil && commitHash.MatchString(r.Commit) }

func (r Revision) String() string {
	text := r.Commit[:min(len(r.Commit), 8)] + " of " + minute(r.Committed)
	if r.Dirty {
		text += " with uncommitted changes"
	}
	return text
}

func (d Deployer) String() string {
	if d == (Deployer{}) {
		return "another tool"
	}
	if name := cmp.Or(d.Actor, d.Author); name != "" {
		return name + " (" + d.User + "@" + d.Machine + ")"
	}
	return d.User + "@" + d.Machine
}

// Person is the name by which colleagues know whoever deploys.
func (d Deployer) Person() string { return cmp.Or(d.Actor, d.Author, d.User) }

// WithoutJob leaves out what only describes a job of CI, so that deployers can be compared across jobs and releases.
func (d Deployer) WithoutJob() Deployer {
	d.CI = false
	d.Link = ""
	return d
}

// Node is the node as which the host last got this system; empty if nobody has noted that.
func (o Origin) Node() string {
	for _, s := range []*Stamp{o.RolledBack, o.Deployed} {
		if s != nil && s.Node != "" {
			return s.Node
		}
	}
	return ""
}

// Matches are those of both records.
func (o Origin) Matches() (all []Revision) {
	for _, s := range []*Stamp{o.RolledBack, o.Deployed} {
		if s != nil {
			all = append(all, s.Matches...)
		}
	}
	return all
}

// String continues "the system was".
func (o Origin) String() string {
	var parts []string
	if s := o.Deployed; s != nil {
		text := "deployed by " + s.Deployer.String() + " on " + minute(s.Time)
		if s.Revision != nil {
			text += ", from revision " + s.Revision.String()
		}
		parts = append(parts, text)
	}
	if o.Foreign != nil {
		parts = append(parts, "installed by another tool on "+minute(*o.Foreign))
	}
	if s := o.RolledBack; s != nil {
		parts = append(parts, "restored in a rollback by "+s.Deployer.String()+" on "+minute(s.Time))
	}
	return strings.Join(parts, ", and ")
}

// minute names the zone, because colleagues work in several.
func minute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

// Story says in a sentence where one of the host's systems came from.
func (s State) Story(o Origin) string {
	switch {
	case o.Profile != "":
		return "the profile " + o.Profile + " was " + o.String()
	case o.System == s.Running || s.NoSystem:
		return "the running system was " + o.String()
	case o.System == s.Profile:
		return "the system for the next boot was " + o.String()
	}
	return "a switch is under way to a system " + o.String()
}

// storedStamp has the fields that hosts keep, but that are no part of our JSON output.
type storedStamp struct {
	Stamp
	Branch      string   `json:"branch,omitempty"`
	Checks      []uint32 `json:"checks,omitzero"`
	LeftWorking bool     `json:"leftWorking,omitempty"`
}

// Line is the stamp as a host keeps it.
func (s Stamp) Line() string {
	text, _ := json.Marshal(storedStamp{s, s.Branch, s.Checks, s.LeftWorking}) // fails only for a year beyond 9999; the host then keeps nothing
	return string(text)
}

// Line is the revision as a host keeps it among [Stamp.Matches].
func (r Revision) Line() string {
	text, _ := json.Marshal(r) // fails only for a year beyond 9999
	return string(text)
}

// PlainName makes a name short, and replaces what could continue our sentences or control a terminal.
func PlainName(name string) string {
	letters := []rune(strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit) || strings.ContainsRune(" ._-'[]", r) {
			return r
		}
		return '_'
	}, strings.Join(strings.Fields(name), " ")))
	return strings.TrimSpace(string(letters[:min(len(letters), 64)]))
}

// Plain applies [PlainName] to the names that a host has given.
func (d Deployer) Plain() Deployer {
	return Deployer{
		User: PlainName(d.User), Machine: PlainName(d.Machine), Author: PlainName(d.Author), Actor: PlainName(d.Actor),
		CI: d.CI, Link: PlainLink(d.Link),
	}
}

// longestLink keeps the lines of a host's history short.
const longestLink = 200

var plainLink = regexp.MustCompile(`^https?://[\w.:\[\]-]+/[\w./%~+-]*$`)

// PlainLink returns a link if it is short and simple, and else nothing. One with a login or a query may contain a token.
func PlainLink(link string) string {
	if len(link) > longestLink || !plainLink.MatchString(link) {
		return ""
	}
	return link
}

// mostOrigins and mostMatches bound how often a host can make us ask git.
const mostOrigins, mostMatches = 8, 8

// parseOrigin reads "TOPLEVEL deployed STAMP", "TOPLEVEL rolled-back STAMP" and "TOPLEVEL foreign SECONDS". It skips
// what it can't read: a damaged note must not keep everybody from the host.
func parseOrigin(h *Host, value string) error {
	part := strings.SplitN(value, " ", 3)
	if len(part) != 3 || !plain.MatchString(part[0]) {
		return nil
	}
	o := Origin{System: part[0]}
	i := slices.IndexFunc(h.Origins, func(known Origin) bool { return known.System == o.System })
	if i >= 0 {
		o = h.Origins[i]
	}
	stamp := parseStamp(part[2])
	switch seconds, err := strconv.ParseUint(part[2], 10, 36); {
	case part[1] == "deployed" && stamp != nil:
		o.Deployed = stamp
	case part[1] == "rolled-back" && stamp != nil:
		o.RolledBack = stamp
	case part[1] == "foreign" && err == nil:
		o.Foreign = new(time.Unix(int64(seconds), 0).UTC())
	default:
		return nil
	}
	if i >= 0 {
		h.Origins[i] = o
	} else if len(h.Origins) < mostOrigins {
		h.Origins = append(h.Origins, o)
	}
	return nil
}

// parseStamp reads a deploy record whose lines are joined by tabs, which JSON escapes within them.
func parseStamp(record string) *Stamp {
	var stored storedStamp
	text, matches, _ := strings.Cut(record, "\t")
	// Go reads some times that it refuses to write, which would cost us the record.
	if json.Unmarshal([]byte(text), &stored) != nil || stored.Time.IsZero() || stored.Line() == "" {
		return nil
	}
	s := stored.Stamp
	s.Deployer = s.Deployer.Plain()
	s.Node = PlainName(s.Node)
	s.Branch = PlainName(stored.Branch)
	s.Checks = stored.Checks
	s.LeftWorking = stored.LeftWorking
	s.Left = slices.DeleteFunc(s.Left, func(system string) bool { return !plain.MatchString(system) })
	if !s.Revision.Valid() {
		s.Revision = nil
	}
	for line := range strings.SplitSeq(matches, "\t") {
		var match Revision
		if json.Unmarshal([]byte(line), &match) == nil && match.Valid() {
			s.Matches = append(s.Matches, match)
		}
		var added storedStamp
		if json.Unmarshal([]byte(line), &added) == nil {
			s.Checks = append(s.Checks, added.Checks...)
		}
	}
	s.Matches = s.Matches[max(0, len(s.Matches)-mostMatches):]
	return &s
}
