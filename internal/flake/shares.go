package flake

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sourcegraph/conc/pool"
	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// shareSize is how many nodes of a hive one run of Nix reads at most. It keeps each node's modules, over 100 MB, until it ends.
const shareSize = 8

// inShares divides nodes among runs of Nix that work side by side, and returns their answers in the order of the nodes.
func inShares[Answer any](ctx context.Context, l limits, nodes []string, ask func(context.Context, []string) (Answer, error)) ([]Answer, error) {
	return askShares(ctx, l.processes, divide(nodes, l.processes), ask)
}

func askShares[Answer any](ctx context.Context, processes int, shares [][]string, ask func(context.Context, []string) (Answer, error)) ([]Answer, error) {
	answers := make([]Answer, len(shares))
	runs := pool.New().WithMaxGoroutines(processes).WithContext(ctx).WithCancelOnError().WithFirstError()
	for i, share := range shares {
		runs.Go(func(ctx context.Context) (err error) {
			answers[i], err = ask(ctx, share)
			return err
		})
	}
	return answers, runs.Wait()
}

// divide makes shares that keep a number of processes busy.
func divide(nodes []string, processes int) [][]string {
	return slices.Collect(slices.Chunk(nodes, min(shareSize, 1+max(0, len(nodes)-1)/processes)))
}

// unread are the nodes of another tool whose settings an answer still lacks; see nix/readers/default.nix.
func unread(answer []byte) (names []string) {
	read := gjson.GetBytes(answer, "theirs.nodes").Map()
	for _, name := range gjson.GetBytes(answer, "theirs.unread").Array() {
		if !read[name.Str].Exists() {
			names = append(names, name.Str)
		}
	}
	return names
}

// withUnread asks for those settings, and returns the answer that one run of Nix would have given.
func (s *Session) withUnread(ctx context.Context, whole child.Result) (child.Result, error) {
	s.useMachinesFile(gjson.GetBytes(whole.Stdout, "theirs.shared.machinesFile").Str)
	for names := unread(whole.Stdout); len(names) > 0; names = unread(whole.Stdout) {
		shares, err := s.readShares(ctx, names)
		if err != nil {
			return whole, err
		}
		for _, share := range shares {
			if whole.Stdout, err = join(whole.Stdout, share.Stdout); err != nil {
				return whole, fmt.Errorf("the answer of nix eval: %w", err)
			}
			whole.Stderr = append(whole.Stderr, share.Stderr...)
		}
		if slices.Equal(unread(whole.Stdout), names) {
			return whole, fmt.Errorf("nix eval gave no answer about the node %s", names[0])
		}
		if err := s.sameFlake(ctx); err != nil {
			return whole, err
		}
	}
	return whole, nil
}

// readShares returns the settings of at least one of these nodes, from a head start if it can. If the memory runs out, it tries
// again with one process and Nix's usual heap.
func (s *Session) readShares(ctx context.Context, names []string) ([]child.Result, error) {
	limits := s.limits(ctx)
	if s.mayStartEarly {
		if most := limits.processes * limits.nodesPerProcess(); len(names) > most {
			names = names[most:] // these come first, because a head start then keeps the processors
		} else {
			s.startEarly(ctx, s, s.candidates(names), limits)
		}
	}
	if s.early != nil {
		others := lists.Without(names, s.early.nodes)
		hasRoom := func() bool { return s.early.running() < limits.processes }
		if others != nil && hasRoom() {
			names = others
		} else if shares := s.earlyShares(ctx, names); shares != nil {
			return shares, nil
		} else if !hasRoom() {
			s.early.await(ctx, min(headStartLimit, s.limit()/10)) // the map needs the rest of its time
		}
	}
	ask := func(ctx context.Context, names []string) (child.Result, error) {
		return s.eval(ctx, child.Command{Env: s.heapFor(limits, 1)}, "--json", "--apply", s.request.shareExpression(names))
	}
	shares, err := inShares(ctx, limits, names, ask)
	if !outOfMemory(err) {
		return shares, err
	}
	s.ranOutOfMemory()
	return askShares(ctx, 1, divide(names, limits.processes), ask)
}

// useMachinesFile gives the builders of a hive to all later evaluations, which need them to import from derivations.
func (s *Session) useMachinesFile(file string) {
	option := [2]string{"builders", "@" + file}
	if file != "" && s.MapBuilders && !slices.Contains(s.request.Options, option) {
		s.request.Options = slices.Concat([][2]string{option}, s.request.Options) // the operator's own come later, and so win
	}
}

// partial is an answer about another tool's map, as far as it depends on the nodes that were read.
type partial struct {
	Nodes    []json.RawMessage
	Problems []map[string]string
	Theirs   struct {
		Tool   string                     `json:"tool"`
		Shared json.RawMessage            `json:"shared"`
		Nodes  map[string]json.RawMessage `json:"nodes"`
		Unread []string                   `json:"unread"`
	}
}

// join adds to an answer what another one says about the nodes that it has read.
func join(answer, share []byte) ([]byte, error) {
	var fields map[string]any
	var all, more partial
	if err := errors.Join(json.Unmarshal(answer, &fields), json.Unmarshal(answer, &all), json.Unmarshal(share, &more)); err != nil {
		return nil, err
	}
	for _, node := range more.Nodes {
		name := gjson.GetBytes(node, "name").Str
		if more.Theirs.Nodes[name] == nil {
			continue // the share has only its name
		}
		if i := slices.IndexFunc(all.Nodes, func(n json.RawMessage) bool { return gjson.GetBytes(n, "name").Str == name }); i >= 0 {
			all.Nodes[i] = node
		}
	}
	for _, p := range more.Problems {
		if !slices.ContainsFunc(all.Problems, func(known map[string]string) bool { return maps.Equal(known, p) }) {
			all.Problems = append(all.Problems, p)
		}
	}
	slices.SortStableFunc(all.Problems, func(a, b map[string]string) int { return strings.Compare(a["path"], b["path"]) })
	maps.Copy(all.Theirs.Nodes, more.Theirs.Nodes)
	if len(more.Theirs.Unread) > 0 { // it names all nodes
		all.Theirs.Unread = more.Theirs.Unread
	}
	fields["nodes"], fields["problems"], fields["theirs"] = all.Nodes, all.Problems, all.Theirs
	return json.Marshal(fields)
}
