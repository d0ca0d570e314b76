package hosttest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// The oracle compares each claim of a result with the machine in memory; claims.go has the claims. A claim must hold
// for the machine as it is in the end. Nobody can know what a machine does by itself after it was last read, so a claim
// may also hold for the machine just before such a change.

// hearing is a result, and what it is compared with.
type hearing struct {
	report.Result
	m *Node
	// first is the machine before the run, and is a state in which claims may hold.
	first, is State
	// What was asked for. runs, boots and profiles say whether that is about the running system, the boot entry and the
	// other profiles.
	goal                                    job.Goal
	runs, boots, profiles, secrets, lenient bool
	rollback                                *rollback.Request
	specialisation                          *string
}

// consultOracle fails the test if a result among the records is untrue. It returns the known untruths, by node.
func (s *Site) consultOracle(options job.Options, records []report.Record) map[string][]string {
	s.t.Helper()
	untruths := map[string][]string{}
	var results []report.Result
	for _, record := range records {
		if r := record.Result; r != nil {
			results = append(results, *r)
			if m := s.Nodes[r.Node]; m != nil {
				m.Update(func() { untruths[r.Node] = s.hear(hearingOf(options, m, *r)) })
			}
		}
	}
	if got, want := report.Summarize(results, false, 0).ExitCode, exitCodeOf(results); got != want {
		s.t.Errorf("the exit code is %d, want %d", got, want)
	}
	return untruths
}

// exitCodeOf is the exit code that the manual promises.
func exitCodeOf(results []report.Result) int {
	code := 0
	for _, r := range results {
		switch {
		case r.Class == verdict.Good || r.Verdict == verdict.Skipped:
		case r.Verdict == verdict.Unknown:
			code = 3
		case r.Verdict != verdict.Degraded:
			return 1
		case code == 0:
			code = 4
		}
	}
	return code
}

func hearingOf(options job.Options, m *Node, r report.Result) hearing {
	h := hearing{Result: r, m: m, first: m.Snapshots[m.Since].State, goal: options.Goal, lenient: options.AcceptDegraded, specialisation: options.Deploy.Specialisation}
	if h.goal == "" {
		h.goal = job.GoalSwitch
	}
	h.boots = h.goal == job.GoalSwitch || h.goal == job.GoalBoot
	h.runs = h.goal == job.GoalSwitch || h.goal == job.GoalTest || h.goal == job.GoalBoot && options.Deploy.Reboot != nil && *options.Deploy.Reboot == "always"
	h.secrets = (h.runs || h.goal == job.GoalSecrets) && !options.NoSecrets && options.Rollback == nil
	h.rollback, h.profiles = options.Rollback, h.runs && h.boots && options.Rollback == nil
	if m.wants.NoSystem {
		h.runs, h.boots, h.secrets, h.profiles = false, false, false, h.goal == job.GoalSwitch
	}
	return h
}

// hear tries each claim that the result makes.
func (s *Site) hear(h hearing) (known []string) {
	s.t.Helper()
	m := h.m
	if m.Killed {
		return nil // nobody reads this result
	}
	states := m.statesSince(m.lastReading())
	for _, c := range slices.Concat(oracleClaims, profileClaims) {
		if !c.made(h) || slices.ContainsFunc(states, func(is State) bool { h.is = is; return c.holds(h) }) {
			continue
		}
		untruth := string(h.Verdict) + ": " + c.name
		known = append(known, untruth)
		s.t.Errorf("untrue: %s\n%s", untruth, fmt.Sprintf("%s: %s\nmeaning: %s\nnext: %s\nnotes: %q\nfrom %+v to %+v\nprofiles: %s\nthe machine was %+v\nand is %+v\nno login since: %s\ncalls: %s",
			h.Node, h.Reason.Whole(), h.Meaning, h.Next, h.Notes.Whole(), h.From, h.To, h.profileVerdicts(), h.first, h.is, m.untested, strings.Join(slices.Compact(slices.Clone(s.NodeCalls[h.Node])), ", ")))
	}
	return known
}

// seemsAnother reports whether the machine gives another id than at first. After a reboot that no deploy has asked for, nobody
// can tell it from another one with its key.
func (h hearing) seemsAnother() bool {
	return h.is.ID != h.first.ID || h.m.VolatileID && h.is.reboots != h.first.reboots
}
