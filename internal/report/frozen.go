package report

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Frozen says what the verb freeze has done on a node's host.
type Frozen struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	// Verdict says why the host was not frozen, or its freeze not lifted; else empty.
	Verdict verdict.Verdict `json:"verdict,omitempty"`
	Reason  string          `json:"reason,omitempty"`
	// Lift is set for --lift.
	Lift bool `json:"lift,omitempty"`
	// Before is the freeze that the host had, and Freeze the one that it has now. Each is absent if there is none, or if the host was not read.
	Before  *host.Freeze `json:"before,omitempty"`
	Freeze  *host.Freeze `json:"freeze,omitempty"`
	Notes   []string     `json:"notes,omitempty"`
	Seconds float64      `json:"seconds"`
}

func (f Frozen) outcome() (string, verdict.Verdict, int) {
	return Planned{Node: f.Node, Verdict: f.Verdict}.outcome()
}
