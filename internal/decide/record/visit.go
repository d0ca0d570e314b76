package record

import (
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the events of the verbs plan and exec.

// Idle says that the host's system is as wanted, so that only what belongs beside it can change.
type Idle struct{}

func (Idle) assess(r *Record) finding {
	p := r.plan
	if p.Secrets.Due || p.Stale.IsDue || p.InstallBootloader || len(p.Cleanup.Surplus(p.Host.Generation)) > 0 || slices.ContainsFunc(p.Foreseen(), func(s steps.Planned) bool { return s.State == steps.Runs }) {
		return ends(verdict.Updated, "")
	}
	return ends(verdict.Unchanged, "")
}

// Unfit is why a plan file can't hold the record of the node. Cutting the record would hide what the apply does.
type Unfit string

func (why Unfit) assess(r *Record) finding {
	if end := r.End(); end != nil && end.Verdict == verdict.WrongHost {
		return ends(verdict.WrongHost, string(why))
	}
	return ends(verdict.Refused, string(why))
}

// Executed is the command of the verb exec. Without a failure its exit status was seen.
type Executed struct {
	Failure *cause.Failure
	// TimedOut says that it did not end within Limit.
	TimedOut bool
	Limit    time.Duration
}

func (e Executed) assess(*Record) finding {
	switch why := e.Failure; {
	case why == nil:
		return finding{}
	case why.Class == cause.NotRoot:
		return ends(verdict.ElevationRefused, why.Text)
	case why.Interrupted:
		return ends(verdict.Unknown, "interrupted"+message.HostStopsCommand)
	case e.TimedOut:
		return ends(verdict.TimedOut, fmt.Sprintf("the command did not finish within %v, so the host stops it", e.Limit))
	}
	return ends(verdict.Unknown, e.Failure.Text, message.HostStopsCommand+", but its exit status is lost")
}
