package fleet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Evaluation is how the machines that build some systems also evaluate them.
type Evaluation struct {
	*flake.Remote
	// Only says that they build nothing.
	Only bool
	// Owners keeps the flake from a machine that is not the one that was meant.
	Owners *session.Owners
	// Nodes are all nodes of the map.
	Nodes []nodemap.Node
}

// evaluates reports whether a node gets its systems from the machine that builds them.
func (f *Fleet) evaluates(n nodemap.Node) bool {
	return f.Evaluation != nil && f.Evaluation.Has(n.Name)
}

// kept returns a node with the systems that this machine has evaluated from the same flake before, if it has.
func (b *builder) kept(n nodemap.Node) (nodemap.Node, bool) {
	if !b.run.evaluates(n) {
		return n, false
	}
	return b.run.Evaluation.Kept(b.machine(), n)
}

// evaluate returns the nodes with their systems or with an EvalError. An error means that the machine has failed.
func (b *builder) evaluate(ctx context.Context, nodes []nodemap.Node) ([]nodemap.Node, error) {
	wanted := slices.DeleteFunc(slices.Clone(nodes), func(n nodemap.Node) bool { return !b.run.evaluates(n) })
	if len(wanted) == 0 {
		return nodes, nil
	}
	if err := b.vouch(ctx); err != nil {
		return nil, err
	}
	began, m := time.Now(), b.machine()
	evaluated, err := b.run.Evaluation.Evaluate(ctx, m, wanted)
	if err != nil {
		return nil, err
	}
	nodes = slices.Clone(nodes)
	good := 0
	for _, n := range evaluated {
		nodes[slices.IndexFunc(nodes, func(o nodemap.Node) bool { return o.Name == n.Name })] = n
		if n.EvalError == "" {
			good++
		}
	}
	b.evaluated += m.Evaluated
	if m.Evaluated > 0 && !b.own {
		b.run.emit(report.Record{Phase: &report.Phase{
			Time: time.Now(), Name: report.Evaluate, OK: true, Seconds: time.Since(began).Seconds(), Cache: "miss",
			Detail: fmt.Sprintf("%s has evaluated %d of %s", b.Node.Name, good, report.Counted(len(wanted), "system")),
		}})
	}
	return nodes, nil
}

// vouch makes sure that the machine may get the flake.
func (b *builder) vouch(ctx context.Context) error {
	// clan names a build host only by its address, which may well be one of its machines, and sends the flake there itself.
	_, ofOtherTool := nodemap.Map{Nodes: b.run.Evaluation.Nodes}.TheirBuildHost(b.Node.Name)
	if b.vouched || b.session.Proven() || (ofOtherTool && !b.own) {
		return nil
	}
	h := b.who
	if !h.Darwin && !b.Node.NoNixOS {
		var err error
		if h, err = b.session.Reread(ctx, session.Reading(probe.Observe(""))); err != nil {
			return err
		}
	}
	if failure := b.run.Evaluation.Owners.Vouch(ctx, b.meant(), h, !b.own); failure != nil {
		return failure
	}
	b.vouched = true
	return nil
}

// meant is the node whose machine the builder should be, by its name or else by its address; empty if there is none.
func (b *builder) meant() string {
	name := b.Node.Name[strings.LastIndexByte(b.Node.Name, '@')+1:]
	byAddress := ""
	for _, n := range b.run.Evaluation.Nodes {
		if n.Name == name {
			return name
		}
		if slices.ContainsFunc(append([]string{n.Host}, n.FallbackHosts...), func(address string) bool { return strings.EqualFold(address, name) }) {
			byAddress = n.Name
		}
	}
	return byAddress
}

// machine is the builder as an evaluation sees it.
func (b *builder) machine() *flake.Machine {
	say := func(text string, meter bool) {
		b.run.emit(report.Record{Progress: &report.Progress{Time: time.Now(), Phase: report.Evaluate, Text: b.Node.Name + ": " + text, Meter: meter}})
	}
	line := func(text string) { say(text, false) }
	return &flake.Machine{
		Name: b.Node.Name, ID: b.who.MachineID, Runner: b.store, Say: line, Processors: b.store.Processors, Memory: b.store.Memory,
		NoDownloads: b.own && !b.run.Deploy.Over(b.Node.Deploy).Substitutes(),
		Progress: func(done, total int, current []string) {
			if !b.own { // those are counted together
				p := report.EvalProgress(done, total, current, time.Now())
				p.Text = b.Node.Name + ": " + p.Text
				b.run.emit(report.Record{Progress: &p})
			}
		},
		Send: func(ctx context.Context, paths []storepath.Path) error {
			needs := lists.Map(paths, func(path storepath.Path) nodemap.Need { return nodemap.Need{Path: path} })
			job := closure.Job{Progress: line, Meter: func(text string) { say(text, true) }}
			_, err := b.run.Copier.Supply(ctx, b.store, b.session.CopyTarget(), needs, job)
			return err
		},
	}
}
