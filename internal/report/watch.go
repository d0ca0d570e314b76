package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// LateFailure says that a node has failed after its good result. The summary counts the node as failed.
type LateFailure struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	// Verdict replaces that of the result: "degraded" for a unit, "after-failed" for a health check, "rebooted",
	// "superseded" for a canary that somebody has rolled back, or "unknown" for a host that can't be read any more.
	Verdict verdict.Verdict `json:"verdict"`
	// AfterSeconds is how long after the result deploy-ssh first saw the failure.
	AfterSeconds float64 `json:"afterSeconds"`
	// Units are those that have failed or keep crashing.
	Units []string `json:"units,omitempty"`
	// Checks are the names of the steps whose health checks no longer pass.
	Checks []string `json:"checks,omitempty"`
	// Reason, Meaning, Next, Commands and To replace those of the result.
	Reason   message.Text  `json:"reason"`
	Meaning  string        `json:"meaning"`
	Next     string        `json:"next,omitempty"`
	Commands []Command     `json:"commands,omitempty"`
	To       *host.Systems `json:"to,omitempty"`
	// Parts says which words of the reason are quoted. Only JSON has it.
	Parts *Parts `json:"parts,omitempty"`
	// Messages are added to those of the result.
	Messages message.List `json:"messages,omitempty"`
}

// WatchNote says why deploy-ssh can't confirm that a node is still healthy. The node keeps its verdict.
type WatchNote struct {
	Time time.Time    `json:"time"`
	Node string       `json:"node"`
	Text message.Text `json:"text"`
	// Parts has the pieces of the text as its reason. Only JSON has it.
	Parts *Parts `json:"parts,omitempty"`
}

// Amend applies a late failure or a note of the watch to its node's result, in place. It ignores other records.
func Amend(results []Result, r Record) {
	for i := range results {
		result := &results[i]
		if note := r.WatchNote; note != nil && note.Node == result.Node {
			result.Notes = append(slices.Clip(result.Notes), note.Text)
		}
		if late := r.LateFailure; late != nil && late.Node == result.Node {
			result.Verdict = verdict.Unknown // a later release may have written a verdict that this one lacks
			if late.Verdict.Exists() {
				result.Verdict = late.Verdict
			}
			result.Class = result.Verdict.Row().Class
			result.Reason, result.Meaning, result.Next, result.Commands = late.Reason, late.Meaning, late.Next, late.Commands
			result.Messages = slices.Concat(result.Messages, late.Messages)
			result.To = cmp.Or(late.To, result.To)
		}
	}
}
