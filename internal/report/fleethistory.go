package report

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/timeline"
)

// FleetHistory is what the hosts remember of their changes.
type FleetHistory struct {
	Time time.Time `json:"time"`
	// Changes are the newest first.
	Changes []timeline.Change `json:"changes"`
	// Nodes are all that were asked.
	Nodes []Asked `json:"nodes"`
}

// Asked says whether a node's host has answered.
type Asked struct {
	Node string `json:"node"`
	// Verdict says why the host did not answer; empty if it did.
	Verdict verdict.Verdict `json:"verdict,omitempty"`
	Reason  string          `json:"reason,omitempty"`
	Notes   []string        `json:"notes,omitempty"`
}

func (a Asked) outcome() (string, verdict.Verdict, int) {
	if a.Verdict != "" {
		return a.Node, a.Verdict, verdict.ExitFailed
	}
	return a.Node, "", verdict.ExitGood
}
