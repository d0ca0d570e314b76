// Package status turns the readings of a host into its status. It is pure.
//
// Package deploy reads the host. The methods of [Readings] tell it which further readings are worth their cost, and [Judge]
// makes the status, which nothing edits afterwards.
package status

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/moved"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// Readings are all that a visit has found out about one host.
type Readings struct {
	// Node is the node as the map has it.
	Node nodemap.Node
	// Time is when the visit ended, and Seconds how long it took.
	Time    time.Time
	Seconds float64
	// Notes are remarks about the connection.
	Notes []string
	// Verdict, Reason and Next are set if the visit has failed. No other reading counts then.
	Verdict      verdict.Verdict
	Reason, Next string

	// Plan has the probe of the host, and its assessment.
	Plan *job.Plan
	// SecretsUnread says that a secret of the node can't be read here. Beside then lacks what needs it.
	SecretsUnread bool
	// KnowsAllSecrets says that the run can hide each of the node's secrets in a line of the host's journal.
	KnowsAllSecrets bool
	// Trouble is set by [Readings.WithTrouble].
	Trouble Trouble
	// Edits is set by [Readings.WithEdits].
	Edits Edits
	// LackedCommits are those of [Readings.OtherDeploys] that the deployer's checkout doesn't contain.
	LackedCommits []string
	// Journal answers [Readings.UnitsToExplain], and ProfileHistories [Readings.OutdatedProfiles].
	Journal          []diagnosis.Failure
	ProfileHistories host.State
	// Beside compares the node's checks, files and secrets with the host.
	Beside []drift.Part
	// Boot answers [Readings.UntriedBoot].
	Boot record.Inspection
	// Downgrades answers [Readings.Returns].
	Downgrades upgrades.Downgrades
	// Moves answers [Readings.SystemsToSurvey].
	Moves moved.Survey
}

// Judge makes the status of a host. call is for the commands that it suggests.
func Judge(r Readings, call advice.Call) report.Status {
	if r.Verdict != "" {
		s := r.blank()
		s.Verdict, s.Reason, s.Next = r.Verdict, r.Reason, r.Next
		return s
	}
	s := r.compared()
	if s.Condition != report.Deploying {
		r.advise(&s, call)
		r.findDowngrades(&s)
		r.findMovedData(&s)
		r.findStopped(&s)
		r.findStale(&s, call)
	}
	return s
}

// blank is the status of a host about which nothing is known.
func (r Readings) blank() report.Status {
	return report.Status{
		Time: r.Time, Seconds: r.Seconds, Node: r.Node.Name, Wanted: r.Node.Toplevel.String(), LeftOut: r.Node.LeftOut,
		Host: host.New(), Drift: []string{}, Runs: []string{}, Notes: slices.Clone(r.Notes),
	}
}

// compared is the status with all findings that decide its condition, and without advice.
func (r Readings) compared() report.Status {
	s := r.blank()
	r.describe(&s)
	s.SecretsUnread = r.SecretsUnread
	if s.SecretsUnread {
		s.Find(report.Unchecked, "its secrets were not compared, because one can't be read here")
		if missing := s.SecretFacts.Missing; len(missing) > 0 {
			s.Notes = append(s.Notes, "the host lacks "+report.Some(missing)+"; run deploy-ssh secrets on a machine that can read the values")
		}
	}
	findNamed(&s, report.Unchecked, "left out: ", s.LeftOut)
	if len(s.LeftOut) == 0 && r.Plan.NoSecrets && !r.KnowsAllSecrets {
		s.Find(report.Unchecked, "its secrets were not compared")
	}
	s.Beside = r.quotableBeside()
	s.Drift = append(s.Drift, lists.Map(drift.Differing(s.Beside), drift.Item.Sentence)...)
	r.findBeside(&s)
	r.findBootDangers(&s)
	return s
}
