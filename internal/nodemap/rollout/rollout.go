// Package rollout decides in which order to deploy the nodes of a fleet, how many at once,
// and when to stop after failures. It is pure.
//
// A run is a sequence of waves. A wave begins when all nodes of the one before have ended; the
// policy's strategy decides how the nodes of one wave are deployed.
package rollout

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Strategy is how to deploy the nodes of a wave. The empty strategy means [Parallel] if several
// nodes may be deployed at once, else [Serial].
type Strategy string

const (
	// Serial deploys one node after the other.
	Serial Strategy = "serial"
	// Parallel deploys several nodes at once, each at its own pace.
	Parallel Strategy = "parallel"
	// Lockstep makes every node finish a phase before any starts the next.
	Lockstep Strategy = "lockstep"
)

// Strategies returns all strategies.
func Strategies() []Strategy { return []Strategy{Serial, Parallel, Lockstep} }

// Set implements pflag.Value.
func (s *Strategy) Set(text string) error {
	if !slices.Contains(Strategies(), Strategy(text)) {
		return fmt.Errorf("write one of %s, %s, %s", Serial, Parallel, Lockstep)
	}
	*s = Strategy(text)
	return nil
}

// String implements pflag.Value.
func (s *Strategy) String() string { return string(*s) }

// Type implements pflag.Value.
func (*Strategy) Type() string { return "STRATEGY" }

// Policy says how to deploy a fleet. The zero value deploys one node after the other and never
// stops because of failures.
type Policy struct {
	Strategy Strategy
	// Parallel is how many nodes to deploy at once; 0 means 1.
	Parallel int
	// MaxFailures is how many nodes may fail before no further node starts.
	MaxFailures Limit
	// Canary is how many nodes get the change first; the others start only if these all succeed.
	Canary int
	// Batch is the number of nodes in a wave; 0 means all.
	Batch int
	// Pause is how long to wait between waves; 0 means not at all.
	Pause time.Duration
	// Watch is how long to keep watching the activated hosts after the last node.
	Watch time.Duration
}

// AtOnce is how many nodes to deploy at once, at least 1.
func (p Policy) AtOnce() int { return max(1, p.Parallel) }

// Chosen is the strategy that applies.
func (p Policy) Chosen() Strategy {
	switch {
	case p.Strategy != "":
		return p.Strategy
	case p.AtOnce() > 1:
		return Parallel
	}
	return Serial
}

// ChecksEachNode reports whether each node is read again before the next one begins.
func (p Policy) ChecksEachNode() bool {
	return p.Chosen() == Serial && (p.Canary > 0 || p.MaxFailures.Given)
}

// Contradiction refuses values that no further value can reconcile. Its errors name the flags.
func (p Policy) Contradiction() error {
	switch {
	case p.Parallel < 0:
		return fmt.Errorf("--parallel %d: write at least 1", p.Parallel)
	case p.Canary < 0:
		return fmt.Errorf("--canary %d: write at least 1", p.Canary)
	case p.Batch < 0:
		return fmt.Errorf("--batch %d: write at least 1", p.Batch)
	case p.Pause < 0:
		return fmt.Errorf("--pause %v: write a duration above zero, such as 30s", p.Pause)
	case p.Strategy == Serial && p.AtOnce() > 1:
		return fmt.Errorf("--strategy serial with --parallel %v: serial means one node at a time", Width(p.Parallel))
	case p.Batch > 0 && p.Batch < p.AtOnce() && p.Parallel != All:
		return fmt.Errorf("--batch %d with --parallel %d: a batch of %[1]d has fewer nodes than that", p.Batch, p.Parallel)
	}
	return nil
}

// Check refuses a contradiction, and a value that needs another one. Its errors name the flags.
func (p Policy) Check() error {
	switch {
	case p.Strategy == Parallel && p.AtOnce() == 1:
		return errors.New("--strategy parallel: add --parallel N, the number of nodes to deploy at once (2 or more)")
	case p.pausesNowhere():
		return fmt.Errorf("--pause %v: all nodes are in one batch; add --batch or --canary", p.Pause)
	}
	return p.Contradiction()
}

func (p Policy) pausesNowhere() bool {
	return p.Pause > 0 && p.Chosen() != Serial && p.Batch == 0 && p.Canary == 0
}

// Over completes the policy of the flags with that of a map. given reports whether the operator wrote a
// flag. A value of the map yields to a flag that it contradicts, so a map never makes good flags fail.
func (p Policy) Over(m Policy, given func(flag string) bool) Policy {
	flags := p
	if !given("max-failures") {
		p.MaxFailures = m.MaxFailures
	}
	if !given("watch") {
		p.Watch = m.Watch
	}
	if !given("canary") {
		p.Canary = m.Canary
	}
	if !given("parallel") && p.Strategy != Serial {
		p.Parallel = m.Parallel
		if p.Batch > 0 {
			p.Parallel = min(p.Parallel, p.Batch)
		}
	}
	if !given("batch") && m.Batch > 0 {
		if p.Batch = m.Batch; p.Parallel != All {
			p.Batch = max(m.Batch, p.AtOnce())
		}
	}
	if !given("strategy") && m.Strategy == Lockstep { // the others follow from Parallel
		p.Strategy = Lockstep
	}
	if !given("pause") {
		if p.Pause = m.Pause; p.pausesNowhere() {
			p.Pause = 0
		}
	}
	if p.pausesNowhere() { // --pause alone means a pause between nodes
		p.Parallel, p.Strategy = flags.Parallel, flags.Strategy
	}
	return p
}

// Wave has the nodes from From up to, but not including, To, by their place in the list.
type Wave struct {
	From, To int
}

// NextWave returns the wave that begins at a place among total nodes: the canaries that are still missing, or else a batch.
// Without canaries and batches, a pause makes each node a wave.
func (p Policy) NextWave(from, total, missingCanaries int) Wave {
	size := total
	switch {
	case missingCanaries > 0:
		size = missingCanaries
	case p.Batch > 0:
		size = p.Batch
	case p.Pause > 0 && p.Canary == 0:
		size = 1
	}
	return Wave{From: from, To: from + min(size, total-from)}
}

// Ended is a node that has ended in a failure.
type Ended struct {
	Node string
	// Place is its place in the list, from 0.
	Place int
	// Canary is set if its turn came before the rollout had all its canaries.
	Canary bool
	// Verdict names its result.
	Verdict string
}

// Stop names the rule by which no further node may start; empty if the run may go on. A failed
// canary stops the run whatever MaxFailures allows.
func (p Policy) Stop(total int, ended []Ended) string {
	var failed []string
	inOrder := slices.SortedFunc(slices.Values(ended), func(a, b Ended) int { return a.Place - b.Place })
	for _, e := range inOrder {
		if e.Canary && p.Canary > 0 {
			return fmt.Sprintf("--canary %d: the canary %s has failed", p.Canary, e.Node)
		}
		failed = append(failed, e.Node)
	}
	if p.MaxFailures.exceeded(len(failed), total) {
		return fmt.Sprintf("--max-failures %s: %d of %d nodes have failed (%s)", &p.MaxFailures, len(failed), total, names(failed))
	}
	return ""
}

// names lists some of the names.
func names(all []string) string {
	const most = 5
	if len(all) > most {
		return strings.Join(all[:most], ", ") + ", …"
	}
	return strings.Join(all, ", ")
}
