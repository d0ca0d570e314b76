package flake

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Machine is another machine that evaluates systems. Nothing that it answers is trusted beyond the nodes that it is asked about.
type Machine struct {
	// Name is for messages. ID tells it from another machine that had the name earlier.
	Name, ID string
	// Runner runs programs there. A failed program is a [*child.Error]; any other error means that the machine has failed.
	Runner child.Runner
	// Send copies paths from this machine's store to the other one's.
	Send func(context.Context, []storepath.Path) error
	// Say shows a line to the operator.
	Say func(string)
	// Progress, if not nil, learns how many nodes are evaluated, and which ones Nix is working on.
	Progress func(done, total int, current []string)
	// Processors and Memory, which is the free one in bytes, are 0 if they aren't known.
	Processors int
	Memory     int64
	// NoDownloads has it get even public inputs from this machine.
	NoDownloads bool
	// Evaluated counts the nodes that [Remote.Evaluate] had no kept answer for.
	Evaluated int
}

const (
	// mostRemoteProcesses stays below the sessions that sshd allows on a connection.
	mostRemoteProcesses = 8
	// mostMessages bounds what we show and keep of the messages about a node, in bytes.
	mostMessages = 64 << 10
)

// nodeError is the failure of one node, and not of its machine.
type nodeError string

func (e nodeError) Error() string { return string(e) }

// visit is one call of [Remote.Evaluate].
type visit struct {
	*Remote
	*packed
	machine *Machine
	// memory is shared by the runs of Nix. One that was killed runs again with all of it.
	memory    sync.RWMutex
	processes int

	// supplying guards the rest.
	supplying sync.Mutex
	// present are the indices of the sources that the machine has.
	present []int
	offline bool
}

// Evaluate returns the nodes with their systems, whose derivations the machine's store then has, or with an EvalError. The
// error means that the machine has failed, and says nothing about the systems.
func (r *Remote) Evaluate(ctx context.Context, m *Machine, nodes []nodemap.Node) ([]nodemap.Node, error) {
	nodes = slices.Clone(nodes)
	left, err := r.reuse(ctx, m, nodes)
	if err != nil || len(left) == 0 {
		return nodes, err
	}
	m.Evaluated += len(left)
	v := &visit{Remote: r, machine: m, offline: m.NoDownloads}
	v.processes = max(1, min(m.Processors, int(m.Memory/processMemory), mostRemoteProcesses, len(left)))
	if v.packed, err = r.pack(ctx); err != nil {
		for _, i := range left {
			nodes[i].EvalError = err.Error()
		}
		return nodes, context.Cause(ctx)
	}
	if err := v.sendFlake(ctx); err != nil {
		return nil, err
	}
	work := pool.New().WithMaxGoroutines(v.processes).WithContext(ctx).WithCancelOnError().WithFirstError()
	names := lists.Map(left, func(i int) string { return nodes[i].Name })
	finish := Countdown(names, v.processes, m.Progress)
	for _, i := range left {
		work.Go(func(ctx context.Context) error {
			defer finish(nodes[i].Name)
			evaluated, err := v.evaluate(ctx, nodes[i])
			if failed, ok := errors.AsType[nodeError](err); ok {
				nodes[i].EvalError = string(failed)
				return nil
			}
			nodes[i] = evaluated
			return err
		})
	}
	return nodes, work.Wait()
}

// Countdown reports the progress of nodes that are evaluated in order, atOnce at a time. Any goroutine may call finish.
func Countdown(names []string, atOnce int, progress func(done, total int, current []string)) (finish func(node string)) {
	var mu sync.Mutex
	left := slices.Clone(names)
	finish = func(node string) {
		mu.Lock()
		defer mu.Unlock()
		left = slices.DeleteFunc(left, func(name string) bool { return name == node })
		if progress != nil && len(left) > 0 {
			progress(len(names)-len(left), len(names), left[:min(len(left), atOnce)])
		}
	}
	finish("") // reports the beginning
	return finish
}

// reuse gives nodes their kept answers if the machine still has the derivations, and returns the indices of the others.
func (r *Remote) reuse(ctx context.Context, m *Machine, nodes []nodemap.Node) (left []int, err error) {
	stored := make([][]string, len(nodes))
	for i, n := range nodes {
		if kept, found := r.Kept(m, n); found {
			stored[i] = system{Needs: kept.Payload()}.stored()
		}
	}
	missing, err := closure.Invalid(ctx, m.Runner, slices.Concat(stored...))
	if err != nil {
		return nil, err
	}
	for i, n := range nodes {
		if stored[i] == nil || slices.ContainsFunc(stored[i], func(path string) bool { return slices.Contains(missing, path) }) {
			left = append(left, i)
			continue
		}
		r.repeatWarnings(m, n)
		nodes[i], _ = r.Kept(m, n)
	}
	return left, nil
}

// sendFlake sends the flake's own source and our expressions, and finds out which inputs the machine has. Any other input
// waits until an evaluation needs it.
func (v *visit) sendFlake(ctx context.Context) error {
	needed := []string{v.library.path, v.graph.path, v.Sources[0].Path}
	paths := slices.Clone(needed)
	for _, source := range v.Sources[1:] {
		paths = append(paths, source.Path)
	}
	missing, err := closure.Invalid(ctx, v.machine.Runner, paths)
	if err != nil {
		return err
	}
	for i, source := range v.Sources {
		if i == 0 || !slices.Contains(missing, source.Path) {
			v.present = append(v.present, i)
		}
	}
	if slices.Contains(missing, v.Sources[0].Path) {
		v.mu.Lock()
		v.recipients = append(v.recipients, v.machine.Name)
		v.mu.Unlock()
	}
	return v.send(ctx, v.Sources[0], slices.DeleteFunc(needed, func(path string) bool { return !slices.Contains(missing, path) })...)
}

func (v *visit) send(ctx context.Context, source evaluation.Source, paths ...string) error {
	if len(paths) == 0 {
		return nil
	}
	var parsed []storepath.Path
	for _, text := range paths {
		path, err := storepath.Parse(text)
		if err != nil {
			return nodeError(err.Error())
		}
		parsed = append(parsed, path)
	}
	if err := v.machine.Send(ctx, parsed); err != nil {
		return fmt.Errorf("sending %s: %w", source, err)
	}
	return nil
}

// evaluate returns a node with all of its systems.
func (v *visit) evaluate(ctx context.Context, n nodemap.Node) (nodemap.Node, error) {
	// The answers go to a map that has nothing but this node, so that no problem in them ends the run.
	own := &systems{
		Session: &Session{request: v.request, Map: nodemap.Map{Tool: v.session.Map.Tool, Nodes: []nodemap.Node{n}}},
		places:  map[string]int{}, open: map[int]int{}, refused: map[int]bool{}, problems: map[int][]settings.Problem{},
	}
	var messages strings.Builder
	for _, name := range v.request.questions(n) {
		err := v.answer(ctx, own, name, &messages)
		if failed, ok := errors.AsType[nodeError](err); ok && profileOf(name) != "" {
			err = failed + nodeError("\nin the profile "+profileOf(name))
		}
		if err != nil {
			return n, err
		}
	}
	evaluated := own.Map.Nodes[0]
	switch {
	case own.refused[0]:
		n.Unhonoured = evaluated.Unhonoured
		return n, nil
	case evaluated.Clash() != "":
		return n, nodeError(evaluated.Clash())
	case len(unlocated(&evaluated)) > 0:
		return n, nodeError("the system is content-addressed, so only this machine can build it; set deploy.remoteEval = false for the node")
	case !evaluated.Derived(): // such a path would have to come from this machine's store, so the other one must not choose it
		return n, nodeError("the system is a store path without a derivation, so " + v.machine.Name + " can't build it; set deploy.remoteEval = false for the node")
	}
	if evaluated.Refusal(true) == "" { // a kept answer has no refusal
		v.keep(v.keyOf(v.machine, n), evaluated, messages.String())
	}
	return evaluated, nil
}

// answer evaluates one system of a node, and adds it to the only node of own.
func (v *visit) answer(ctx context.Context, own *systems, name string, messages *strings.Builder) error {
	own.request = v.request
	if v.session.isInBoth(name) {
		if err := v.answerIn(ctx, own, name, messages); err != nil {
			return err
		}
	}
	if flake, _, _ := strings.Cut(v.request.Ref, "#"); v.session.isApart(name) {
		own.request.Ref = flake + "#" + v.session.apartIn
	}
	return v.answerIn(ctx, own, name, messages)
}

// answerIn does so in the output that the request of own names.
func (v *visit) answerIn(ctx context.Context, own *systems, name string, messages *strings.Builder) error {
	node := &own.Map.Nodes[0]
	flake, _, _ := strings.Cut(v.request.Ref, "#")
	byConfiguration := slices.Contains(v.session.defaulted, name)
	for {
		if byConfiguration {
			own.request.Ref, own.request.byConfiguration = flake+"#"+nodemap.Configurations, true
		}
		text, err := v.ask(ctx, own.request, name, messages)
		if err != nil {
			return err
		}
		var answer *system
		var fields map[string]json.RawMessage
		if err := errors.Join(json.Unmarshal(text, &answer), json.Unmarshal(text, &fields)); err != nil || answer == nil {
			return nodeError(v.machine.Name + " gave an answer that is not a system")
		}
		// The derivations that a profile's script refers to are not in this machine's store.
		delete(fields, "needs")
		text, _ = json.Marshal(fields)
		own.open[0] = 2 // so that it finishes no node
		if err := own.answer(name, text); err != nil {
			return nodeError(err.Error())
		}
		switch {
		case len(own.problems[0]) > 0:
			return nodeError(own.problems[0][0].String())
		case node.EvalError != "":
			return nodeError(node.EvalError)
		case len(own.withoutSystem) > 0: // its toplevel is null
			own.withoutSystem, byConfiguration = nil, true
			continue
		}
		profile := slices.IndexFunc(node.Profiles, func(p nodemap.Profile) bool { return p.Name == cmp.Or(profileOf(name), nodemap.SystemProfile) })
		if answer.Profile == nil || profile < 0 {
			return nil
		}
		node.Profiles[profile].Needs = answer.Needs
		return v.locate(ctx, answer.Needs)
	}
}

// locate is [locateNeeds] for derivations on the machine.
func (v *visit) locate(ctx context.Context, needs []nodemap.Need) error {
	ctx, cancel := context.WithTimeoutCause(ctx, linkLimit, fmt.Errorf("reading a derivation: no answer within %v", linkLimit))
	defer cancel()
	var broken error
	err := locateNeedsWith(func(path string) ([]byte, error) {
		result, err := v.machine.Runner.Run(ctx, child.Command{Name: "cat", Args: []string{path}, Subject: "reading " + path})
		if !errors.As(err, new(*child.Error)) {
			broken = err
		}
		return result.Stdout, err
	}, needs)
	if err == nil || broken != nil {
		return broken
	}
	return nodeError("what activate refers to: " + err.Error())
}

// attempt is how one run of nix eval has ended.
type attempt struct {
	answer json.RawMessage
	// had are the sources that the machine had before, and lacks is the one that it has failed to get; -1 for none.
	had   []int
	lacks int
	// words are Nix's error.
	words  string
	killed bool
}

// ask returns the machine's answer about a system. It sends each input that the machine turns out to need and can't get,
// and asks again.
func (v *visit) ask(ctx context.Context, r Request, name string, messages *strings.Builder) (json.RawMessage, error) {
	memory, alone := v.memory.RLocker(), v.processes == 1
	for {
		memory.Lock()
		a, err := v.attempt(ctx, r, name, messages)
		memory.Unlock()
		switch {
		case err != nil || a.answer != nil:
			return a.answer, err
		case a.killed && !alone:
			memory, alone = &v.memory, true
		case a.killed:
			return nil, nodeError(v.machine.Name + " has too little free memory to evaluate the system; evaluate it on another machine")
		case a.lacks >= 0 && !slices.Contains(a.had, a.lacks):
			if err := v.supply(ctx, a); err != nil {
				return nil, err
			}
		default:
			words := strings.ReplaceAll(fromError(a.words), v.library.path, "«string»")
			if !r.ShowTrace {
				words = withoutOwnFrames(words)
			}
			return nil, nodeError(v.session.withHidden(ctx, words))
		}
	}
}

// noNetwork matches what curl and git say when a server can't be reached at all.
var noNetwork = regexp.MustCompile(`(?i)could(n't| not) (resolve|connect)|failed to connect|timeout was reached|timed out`)

// supply sends the input that an attempt has lacked.
func (v *visit) supply(ctx context.Context, a attempt) error {
	v.supplying.Lock()
	defer v.supplying.Unlock()
	if slices.Contains(v.present, a.lacks) {
		return nil
	}
	// Each further download would wait for its own time limits.
	v.offline = v.offline || noNetwork.MatchString(a.words)
	source := v.Sources[a.lacks]
	limited, cancel := v.session.limited(ctx)
	defer cancel()
	if err := v.Fetch(limited, a.lacks); err != nil {
		return nodeError(fmt.Sprintf("fetching %s: %s", source, fromError(words(err))))
	}
	if err := v.screen(source); err != nil {
		return nodeError(err.Error())
	}
	v.machine.Say("sending " + source.String())
	if err := v.send(ctx, source, source.Path); err != nil {
		return err
	}
	v.present = append(v.present, a.lacks)
	return nil
}

// killedNotice matches what the machine's shell prints when Nix is killed.
var killedNotice = regexp.MustCompile(`^(.*: line \d+: +\d+ )?Killed\b`)

// attempt runs nix eval once, for one system. With a process of its own, no system's failure or memory is another one's.
func (v *visit) attempt(ctx context.Context, r Request, name string, messages *strings.Builder) (attempt, error) {
	v.supplying.Lock()
	a, download := attempt{had: slices.Clone(v.present), lacks: -1}, !v.offline
	v.supplying.Unlock()

	traces := newTraces(nil)
	said := child.Tail{Limit: mostMessages}
	inError := false
	lines := &child.Lines{Most: maxLine, Line: func(line string) {
		if traces.take(line) {
			if _, index, found := strings.Cut(strings.TrimSpace(line), traces.mark+" source "); found {
				a.lacks = v.sourceIndex(index)
			}
			return
		}
		_, _ = said.Write([]byte(line))
		inError = strings.HasPrefix(line, "error:") || (inError && (line == "\n" || strings.HasPrefix(line, " ")))
		hidden := inError || a.lacks >= 0 || evaluation.Busy(line) || killedNotice.MatchString(line) || strings.TrimSpace(line) == ""
		if !hidden && messages.Len()+len(line) <= mostMessages {
			messages.WriteString(line)
			v.show(v.machine, line)
		}
	}}
	args := slices.Concat([]string{"eval", "--json", "--option", "connect-timeout", "15"}, v.Options)
	args = append(args, Request{Options: v.session.Caches()}.options()...) // for imports from derivations
	if r.ShowTrace {
		args = append(args, "--show-trace")
	}
	args = append(args, "--expr", v.expression(r, traces.mark, name, a.had, download))
	limited, cancel := context.WithTimeoutCause(ctx, v.session.limit(), errStuck)
	defer cancel()
	_, err := v.machine.Runner.Run(limited, child.Command{Name: "nix", Args: args, Subject: "nix eval", Stderr: lines})
	lines.Flush()

	failed, isNix := errors.AsType[*child.Error](err)
	switch answers := traces.between(0, 1); {
	case ctx.Err() != nil:
		return a, context.Cause(ctx)
	case len(answers) > 0 && err == nil:
		a.answer = answers[0]
	case limited.Err() != nil:
		return a, nodeError(fmt.Sprintf("the evaluation of the system took longer than %v (--eval-timeout)", v.session.limit()))
	case err == nil:
		return a, nodeError("nix eval on " + v.machine.Name + " gave no answer about the system")
	case !isNix:
		return a, err
	default:
		a.words = cmp.Or(strings.TrimSpace(string(said.Bytes())), failed.Error())
		a.killed = outOfMemory(failed) || allocationFailed.MatchString(a.words)
	}
	return a, nil
}

// sourceIndex reads the index of a source; -1 if it is none.
func (v *visit) sourceIndex(text string) int {
	index, err := strconv.Atoi(text)
	if err != nil || index < 0 || index >= len(v.Sources) {
		return -1
	}
	return index
}
