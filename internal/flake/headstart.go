package flake

import (
	"context"
	"slices"
	"time"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file evaluates systems while the map is still being read: those of a guess (guess.go), or those of the nodes of a hive
// whose settings Nix has just read (candidates.go). That only saves time: a run uses the answers only if it would have asked
// Nix the same question itself.

// headStartLimit is how long the map waits for the processors of a head start. It is also how long a head start then waits to
// be taken, as while a prompt is open, with nothing to protect its derivations.
const headStartLimit = time.Minute

// headStart is an evaluation that has begun before the map was complete.
type headStart struct {
	// nodes are the candidates of all runs.
	nodes []string
	// args are its [Session.systemsArgs].
	args []string
	// limits are from before its processes took their memory.
	limits limits
	runs   []*earlyRun
	// expiry ends the processes.
	expiry *time.Timer
}

// earlyRun is a process of a head start.
type earlyRun struct {
	*nixRun
	// nodes are its candidates, and systems those that it is known to evaluate.
	nodes, systems []string
}

// allowsHeadStart reports whether this machine may evaluate systems before the map has been checked.
func (r Request) allowsHeadStart() bool {
	return !r.Untrusted && !r.SettingsOnly && !r.NamesOnly && !r.RemoteEval
}

// systemsArgs are the arguments with which Nix is asked for systems, without the names and the mark.
func (s *Session) systemsArgs() []string {
	return s.evalArgs("--json", "--apply", s.request.systemsExpression("", nil))
}

// startEarly begins the head start, with the flake and flags of another session. It deals the candidates out in turns,
// because nodes with one tag often have similar names.
func (s *Session) startEarly(ctx context.Context, asking *Session, candidates []candidate, l limits) {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx)) // ctx ends when the map has been read
	s.early = &headStart{nodes: namesOf(candidates), args: asking.systemsArgs(), limits: l, expiry: time.AfterFunc(s.limit(), stop)}
	s.mayStartEarly = false
	hands := make([][]candidate, min(len(candidates), l.processes))
	for i, c := range candidates {
		hands[i%len(hands)] = append(hands[i%len(hands)], c)
	}
	for _, hand := range hands {
		run := &earlyRun{nodes: namesOf(hand)}
		run.nixRun = asking.startNix(ctx, l, len(hand), func(mark string) string { return asking.request.headStartExpression(mark, hand) })
		if hand[0].IsGuess {
			run.systems = run.nodes
		}
		s.early.runs = append(s.early.runs, run)
	}
}

// running counts the processes that haven't ended.
func (h *headStart) running() int {
	return len(lists.Filter(h.runs, func(run *earlyRun) bool { return !isClosed(run.ended) }))
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// await waits for the processes to end, but not longer than the limit.
func (h *headStart) await(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, run := range h.runs {
		select {
		case <-run.ended:
		case <-ctx.Done():
		}
	}
}

// earlyShares returns the settings that a head start has for some nodes of a hive. What Nix printed stays with the systems.
func (s *Session) earlyShares(ctx context.Context, names []string) (shares []child.Result) {
	if !slices.Equal(s.early.args, s.systemsArgs()) {
		return nil
	}
	for _, run := range s.early.runs {
		if !slices.ContainsFunc(run.nodes, func(node string) bool { return slices.Contains(names, node) }) {
			continue
		}
		select {
		case <-run.traces.hasPreface:
		case <-run.ended:
		case <-ctx.Done():
			return nil
		}
		if !isClosed(run.traces.hasPreface) {
			if outOfMemory(run.err) {
				s.ranOutOfMemory()
			}
			continue
		}
		run.systems = run.traces.preface.Systems
		if settings := run.traces.preface.Settings; gjson.GetBytes(settings, "theirs").Exists() {
			shares = append(shares, child.Result{Stdout: settings})
		}
	}
	return shares
}

// takeEarly returns the processes of the head start that evaluate only some of these systems, and ends the others.
func (s *Session) takeEarly(names []string) (taken []*earlyRun) {
	early := s.early
	if early == nil {
		return nil
	}
	s.early = nil
	isUsable := early.expiry.Stop() && slices.Equal(early.args, s.systemsArgs())
	for _, run := range early.runs {
		if isUsable && len(run.systems) > 0 && len(lists.Without(run.systems, names)) == 0 {
			run.traces.release()
			taken = append(taken, run)
			continue
		}
		run.stop(nil)
		run.running.Wait()
	}
	return taken
}

// dropEarly ends a head start that nobody has taken.
func (s *Session) dropEarly() { s.takeEarly(nil) }
