package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// addReplace adds the flag of the verbs that refuse another node's machine.
func (f *mapFlags) addReplace(flags *pflag.FlagSet) {
	flags.StringSliceVar(&f.replace, "replace", nil, "go on although a host is the machine of `NODE`, another node of the map, as after swapping the names of two nodes; may be repeated")
}

// checkReplace refuses a name that --replace can't mean.
func (f *mapFlags) checkReplace(m nodemap.Map) error {
	for _, name := range f.replace {
		if !slices.Contains(names(m.Nodes), name) {
			return usageError{fmt.Errorf("--replace %q: the map has no such node; a node that has left the map needs no flag", name)}
		}
	}
	return nil
}

// owners tells the machines of a map's nodes apart; nil where all nodes mean one machine. Call it when the systems
// that the run needs are evaluated.
func (f *mapFlags) owners(p Process, m loaded, ref string, nixArgs []string) *fleet.Owners {
	if f.combined {
		return nil
	}
	o := &fleet.Owners{Systems: map[string]storepath.Path{}, Replaced: f.replace}
	for _, name := range m.leftOut {
		o.Systems[name] = storepath.Path{}
	}
	for _, n := range m.nodes {
		o.Systems[n.Name] = n.Toplevel
	}
	var one sync.Mutex // an evaluation takes much memory
	known := map[string]storepath.Path{}
	o.Evaluate = func(ctx context.Context, node string) storepath.Path {
		one.Lock()
		defer one.Unlock()
		if _, tried := known[node]; !tried && ref != "" {
			known[node] = f.systemOf(ctx, p, flake.Request{Ref: ref, Args: nixArgs}, node)
		}
		return known[node]
	}
	return o
}

// systemOf evaluates the system of one node, silently; a zero path if that fails.
func (f mapFlags) systemOf(ctx context.Context, p Process, r flake.Request, node string) storepath.Path {
	f.on, f.all, f.exclude, f.storePaths, f.retry, f.goalWord = []string{node}, false, nil, nil, nil, ""
	p.Stdout, p.Stderr = io.Discard, io.Discard
	m, err := f.load(ctx, p, newOutput(p, false, true, false), r)
	if err != nil {
		return storepath.Path{}
	}
	defer m.close()
	if m.evaluate(ctx, nil) != nil || len(m.nodes) != 1 {
		return storepath.Path{}
	}
	return m.nodes[0].Toplevel
}
