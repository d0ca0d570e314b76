package record

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has the trouble that a watch only notes.

// Handover is the time in which the steps of a dependent node have acted. They may end a check on purpose, as by promoting a standby.
type Handover struct {
	Node string
	// Ended is zero while that node is still being deployed.
	Began, Ended time.Time
}

// checkHistory is what the watch has seen of one health check.
type checkHistory struct {
	lastPassed, failingSince time.Time
	// excusedBy is the node whose handover has ended the check.
	excusedBy string
}

// explains reports whether the check began to fail after the handover began, and had not outlasted it.
func (h Handover) explains(c checkHistory) bool {
	outlasted := !h.Ended.IsZero() && c.lastPassed.Sub(h.Ended) >= verdict.Grace
	return c.failingSince.After(h.Began) && !outlasted
}

// followChecks takes the answers of a reading, and finds the checks that a handover excuses.
func (a *Aftermath) followChecks(now Reading, handovers []Handover) {
	for i, step := range a.Checks {
		if now.Answers[i].Err == nil && now.Answers[i].Holds {
			a.checked[step.Name] = checkHistory{lastPassed: now.At}
			continue
		}
		c := a.checked[step.Name]
		c.failingSince = cmp.Or(c.failingSince, now.At)
		c.excusedBy = ""
		for _, h := range handovers {
			if h.explains(c) {
				c.excusedBy = h.Node
			}
		}
		a.checked[step.Name] = c
	}
}

// Notes describe the trouble that has not counted, unless the node's result has mentioned it.
func (a *Aftermath) Notes() (notes []string) {
	for _, step := range a.Checks {
		if by := a.checked[step.Name].excusedBy; by != "" {
			notes = append(notes, fmt.Sprintf("the check %q no longer passes since a step of %s, which depends on this node", step.Name, by))
		}
	}
	mentioned := slices.Concat(a.record.plan.Host.FailedUnits, a.record.End().Units)
	for _, e := range a.record.entries {
		if h := e.seen; h != nil {
			mentioned = slices.Concat(mentioned, h.FailedUnits, h.FailedOfUsers, h.Units.Names(func(u host.Unit) bool { return u.Recovered || u.Worker }))
		}
	}
	inResult := a.record.System().harmless()
	return append(notes, slices.DeleteFunc(a.harmless.Notes(mentioned, mentioned), func(note string) bool { return slices.Contains(inResult, note) })...)
}
