package cli

import (
	"context"
	"slices"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// addLogin adds the flags of the verbs that log in to hosts.
func (f *mapFlags) addLogin(flags *pflag.FlagSet) {
	f.passwords.add(flags)
	flags.BoolVar(&f.skipOffline, "skip-offline", false, "skip hosts that can't be reached, as if all nodes were optional; with =false, skip none")
}

// maySkip reports whether an offline host is no failure. Whoever asks for a node by its name expects it to be there.
// A retry must not succeed because the deploy that it repeats has cut the host off.
func (f *mapFlags) maySkip(n nodemap.Node, asked []nodemap.Selector) bool {
	if history.Unsettled(f.retried, n.Name) {
		return false
	}
	if f.set.Changed("skip-offline") {
		return f.skipOffline
	}
	if !n.Optional || n.Combined || nodemap.Names(asked, n.Name) {
		return false
	}
	return !slices.Contains(history.Lasts(f.retried), history.Last{Node: n.Name, Verdict: verdict.Unreachable})
}

func skippable(n nodemap.Node) bool { return n.MaySkip }

// onlineSystems is [prepared.evaluate], but finds the offline hosts meanwhile, and doesn't call each with their nodes.
func (m *prepared) onlineSystems(ctx context.Context, out *output, goal fleet.Goal, requirePins bool, each func(nodemap.Node)) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	hosts := fleet.Fleet{Identities: m.identities, Goal: goal, RequirePins: requirePins, Emit: out.emit}
	found := make(chan fleet.Offline, 1)
	go func(nodes []nodemap.Node) { found <- hosts.FindOffline(ctx, nodes) }(slices.Clone(m.nodes))
	var held []nodemap.Node
	err := m.evaluate(ctx, func(n nodemap.Node) {
		if n.MaySkip {
			held = append(held, n)
		} else {
			each(n)
		}
	})
	if err != nil {
		stop()
		held = nil
	}
	m.offline = <-found
	for _, n := range held {
		if m.offline[n.Name] == "" {
			each(n)
		}
	}
	return err
}

// online returns the nodes whose systems evaluate and whose hosts are not skipped.
func (m prepared) online() []nodemap.Node {
	return slices.DeleteFunc(m.evaluated(), func(n nodemap.Node) bool { return m.offline[n.Name] != "" })
}
