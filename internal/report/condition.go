package report

import (
	"slices"
)

// Condition says in a word how a host is.
type Condition string

const (
	// Fine is a host without anything to do.
	Fine Condition = "fine"
	// Unchecked is one that shows no problem, but that could not be compared with all of its node.
	Unchecked Condition = "unchecked"
	// AwaitsReboot is one that needs only a reboot.
	AwaitsReboot Condition = "needs-reboot"
	// Outdated is one that runs another system than the wanted one.
	Outdated Condition = "outdated"
	// Drifted is one whose boot entry, files or secrets are not as wanted.
	Drifted Condition = "drifted"
	// Restarting is one with a service that has crashed in the last minutes, and has not yet shown that it stays up.
	Restarting Condition = "restarting"
	// Deploying is one that somebody changes right now.
	Deploying Condition = "deploying"
	// Broken is one that needs a person: a unit or a requirement fails, or a deploy was left half-way.
	Broken Condition = "broken"
)

// conditions has the worst last.
var conditions = []Condition{Fine, Unchecked, AwaitsReboot, Drifted, Outdated, Restarting, Deploying, Broken}

// Rank is higher for a worse condition.
func (c Condition) Rank() int { return slices.Index(conditions, c) }

// Finding is one thing that people should know about a host.
type Finding struct {
	// Condition is what this alone would make of the host.
	Condition Condition `json:"condition"`
	// Text says it in a few words.
	Text string `json:"text"`
	// Quote is the cause in another program's words: the last lines of a journal or a log, or what a check has seen. It may contain anything.
	Quote string `json:"quote,omitempty"`
}

// Find adds a finding without a quote.
func (s *Status) Find(c Condition, text string) { s.Add(Finding{Condition: c, Text: text}) }

// Add adds a finding. The worst one comes first, and decides the host's condition. Among equals, those that quote a cause come first.
func (s *Status) Add(added Finding) {
	at := slices.IndexFunc(s.Findings, func(f Finding) bool {
		return f.Condition.Rank() < added.Condition.Rank() || (f.Condition == added.Condition && f.Quote == "" && added.Quote != "")
	})
	if at < 0 {
		at = len(s.Findings)
	}
	s.Findings = slices.Insert(s.Findings, at, added)
	s.Condition = s.Findings[0].Condition
}
