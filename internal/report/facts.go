package report

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Facts are what was read from a host.
type Facts struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	// Verdict says why the host did not answer; empty if it did.
	Verdict verdict.Verdict `json:"verdict,omitempty"`
	Reason  string          `json:"reason,omitempty"`
	// Facts are in the order of the command line.
	Facts []Fact `json:"facts"`
	// Commands restart the services that the fact package has found without a name.
	Commands []Command `json:"commands,omitempty"`
	// Notes are remarks about the connection.
	Notes   []string `json:"notes,omitempty"`
	Seconds float64  `json:"seconds"`
}

// Fact is one fact that was read from a host.
type Fact struct {
	Name string            `json:"name"`
	Args map[string]string `json:"args,omitempty"`
	// Value has the type that the fact defines. It is missing if the fact is secret, or was not read.
	Value any `json:"value,omitempty"`
	// Secret is set if the value was read and is not shown.
	Secret bool `json:"secret,omitempty"`
	// Error says why it was not read.
	Error string `json:"error,omitempty"`
}

// Good reports whether the host has answered every question.
func (f Facts) Good() bool {
	return f.Verdict == "" && !slices.ContainsFunc(f.Facts, func(fact Fact) bool { return fact.Error != "" })
}

func (f Facts) outcome() (string, verdict.Verdict, int) {
	if !f.Good() {
		return f.Node, f.Verdict, verdict.ExitFailed
	}
	return f.Node, f.Verdict, verdict.ExitGood
}

// Replaced returns the value of the fact package without a name. It is not ok for any other fact, or without a value.
func (f Fact) Replaced() (found facts.Replaced, ok bool) {
	if !(facts.Wanted{Name: f.Name, Args: f.Args}).ListsReplaced() || f.Value == nil {
		return found, false
	}
	text, _ := json.Marshal(f.Value) // it was read from JSON
	err := json.Unmarshal(text, &found)
	return found, err == nil
}
