package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sourcegraph/conc"
	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// loaded is a node map with the settings of its nodes.
type loaded struct {
	// nodes are the selected nodes, in deploy order, and leftOut the names of the others.
	nodes   []nodemap.Node
	leftOut []string
	// rollout is that of the map, and source the name of the map.
	rollout nodemap.Rollout
	source  string
	// clientConfig is the path of the operator's ssh client configuration; empty for none.
	clientConfig string
	// options are the Nix settings of --option.
	options [][2]string
	// untrusted is whether the nodes are confined.
	untrusted bool
	// mapping evaluates the systems of the nodes; nil without a flake.
	mapping *mapping
	// buildHost returns the way to a build host, which may be a node that is not selected.
	buildHost func(name string) (nodemap.Node, error)
	// uses are what the map can do on this machine, by node.
	uses map[string][]trust.Use
	// plan is the record of the nodes.
	plan report.Plan
}

// evaluated returns the nodes that have a system, or may get one.
func (m loaded) evaluated() []nodemap.Node {
	return slices.DeleteFunc(slices.Clone(m.nodes), func(n nodemap.Node) bool {
		return n.EvalError != "" || n.Toplevel.IsZero() && n.Refusal(true) != ""
	})
}

// close ends the evaluation.
func (m loaded) close() {
	if m.mapping != nil {
		m.mapping.Close()
	}
}

// systems evaluates the systems of the nodes and reports the nodes.
func (m loaded) systems(ctx context.Context, out *output) error {
	return m.announce(out, m.evaluate(ctx, nil))
}

// announce reports the nodes, unless their evaluation has failed with err, which it returns.
func (m loaded) announce(out *output, err error) error {
	if err == nil {
		out.emit(report.Record{Plan: &m.plan})
	}
	return err
}

// evaluate evaluates the systems of the nodes. It calls each with every node that has a system, one
// at a time; each may be nil.
func (m loaded) evaluate(ctx context.Context, each func(nodemap.Node)) error {
	if each == nil {
		each = func(nodemap.Node) {}
	}
	places := map[string]int{}
	for i, n := range m.nodes {
		places[n.Name] = i
		if !n.Toplevel.IsZero() {
			each(n)
		}
	}
	if m.mapping != nil {
		defer m.mapping.Close()
		err := m.mapping.systems(ctx, func(evaluated nodemap.Node) {
			node := &m.nodes[places[evaluated.Name]]
			node.Toplevel, node.DrvPath, node.System = evaluated.Toplevel, evaluated.DrvPath, evaluated.System
			each(*node)
		})
		fetch := &m.mapping.out.fetch
		if err != nil {
			return fetch.explain(ctx, err)
		}
		for _, n := range m.mapping.Map.Nodes {
			if n.Selected {
				node := &m.nodes[places[n.Name]]
				node.EvalError, node.Unhonoured = n.EvalError+fetch.advice(ctx, n.EvalError), append(node.Unhonoured, n.Unhonoured...)
			}
		}
	}
	return nil
}

// load reads the map without its systems and combines the layers of settings. It contacts no host.
// The caller must close what it returns.
func (f *mapFlags) load(ctx context.Context, p Process, out *output, r flake.Request) (m loaded, err error) {
	defer func() {
		if err != nil {
			m.close()
			err = out.fetch.explain(ctx, err)
		}
	}()
	if out.lockouts == nil { // a deploy has named its folder for reports already
		out.recall(p, "", mapSum(p, r.Ref, r.Args, f.combined))
	}
	if m.options, err = f.nixOptions(); err != nil {
		return m, err
	}
	if err := f.selection(ctx, p, &r); err != nil {
		return m, err
	}
	asked := r.Include
	r.ForChange = r.ForChange || f.changesHosts
	env, err := settings.ParseEnvironment(p.Env)
	if err != nil {
		return m, err
	}
	if f.sshConfig != "" {
		env.Config = f.sshConfig
	}
	f.passwords.command = env.PasswordCommand
	if f.evalProcesses == 0 {
		f.evalProcesses = env.EvalProcesses
	}
	if m.clientConfig, err = f.readableConfig(p); err != nil {
		return m, err
	}
	out.fetch.client, out.fetch.clientConfig = f.connections.client(p, nil), m.clientConfig
	systems, err := f.givenSystems(ctx, p)
	if err != nil {
		return m, err
	}
	args, err := f.nix.args()
	if err != nil {
		return m, err
	}
	r.Args, r.Options, r.Impure, r.ShowTrace = slices.Concat(args, r.Args), m.options, f.impure, f.showTrace
	r.Operator, r.AllSettings = operator(env), f.allSettings || f.set.Changed("build-host")
	if f.untrusted = f.untrusted || env.Untrusted; f.untrusted {
		confineNix(&r)
	}
	if r.Combined = f.combined; r.Combined {
		switch {
		case r.Include != nil || r.Exclude != nil:
			return m, usageError{errors.New("--combined with a selection of nodes: the combined system is that of all nodes")}
		case len(systems) > 0:
			return m, usageError{errors.New("--combined with --store-path: the map provides the combined system")}
		case r.Ref == "":
			return m, usageError{errors.New("--combined without a flake reference: only a flake's map has a combined system")}
		case f.retry != nil:
			return m, usageError{errors.New("--combined with --retry-failed: there is only one host; run the command without --retry-failed")}
		}
	}
	if f.retry != nil {
		if err := f.selectFailed(ctx, p, out, env, &r, systems); err != nil {
			return m, err
		}
	}
	var nodeMap nodemap.Map
	if r.Ref == "" {
		nodeMap, err = environmentMap(env, systems, r.Include, r.Exclude)
	} else {
		for _, g := range systems {
			r.Given = append(r.Given, g.node)
		}
		if m.mapping, err = f.open(ctx, p, out, r); err == nil {
			nodeMap = m.mapping.Map
			nodeMap.Nodes = slices.Clone(nodeMap.Nodes)
			m.options = slices.Concat(m.mapping.Config, m.options)
			if f.withoutVerb && nodeMap.Tool != "" {
				return m, errNeedsVerb
			}
			err = cmp.Or(f.checkGoalWord(nodeMap), f.checkChosen(nodeMap, r), useGivenSystems(nodeMap, systems))
		}
	}
	if err != nil {
		return m, err
	}
	layers, err := f.target.layers(p, nodeMap)
	if err != nil {
		return m, err
	}
	if nodeMap.Tool == "colmena" && m.clientConfig == "" {
		if m.clientConfig, err = (&mapFlags{sshConfig: p.getenv(colmenaConfig)}).readableConfig(p); err != nil {
			return m, err
		}
	}
	env.Maps, env.Config = append(env.Maps, layers...), m.clientConfig
	env.NoSecrets, _ = f.set.GetBool("no-secrets") // not every verb has it
	if nodeMap, err = settings.Complete(nodeMap, env); err != nil {
		return m, err
	}
	if err := f.checkReplace(nodeMap); err != nil {
		return m, err
	}
	m.nodes, m.leftOut = nodeMap.Chosen()
	f.honour(&m, nodeMap)
	m.buildHost = func(name string) (nodemap.Node, error) { return settings.BuildHost(nodeMap, env, name) }
	taken := nodeMap.Taken()
	for i, n := range m.nodes {
		m.nodes[i].Taken = taken.From(n)
		m.nodes[i].MaySkip, m.nodes[i].Deploy.BuildHost = f.maySkip(n, asked) && (f.skipOffline || !out.cutOff(n.Name)), m.unlessHere(n.Deploy.BuildHost)
	}
	m.rollout, m.source = nodeMap.Rollout, nodeMap.Ref
	m.plan = report.Plan{Nodes: names(m.nodes), Notes: slices.Concat(f.notes, nodeMap.Remarks, unusedSystems(nodeMap, systems), nodeMap.Notes(), nodemap.WithheldNote(nodeMap.Nodes))}
	err = f.review(&m, env, out)
	return m, err
}

// prepared is a node map with all that connecting to its nodes takes.
type prepared struct {
	loaded
	// identities are by node, and identify makes them; it is nil if they are there already.
	identities map[string]*ssh.Identity
	identify   func(context.Context) (map[string]*ssh.Identity, error)
	// dir is the run's private directory.
	dir *ssh.RunDir
	// offline is nil until [prepared.onlineSystems] has looked.
	offline fleet.Offline
}

// close ends the evaluation and removes the directory.
func (m prepared) close() {
	m.loaded.close()
	_ = m.dir.Close()
}

// prepare loads the map, prepares the connections to its nodes, and evaluates their systems. It contacts no
// host. The caller must close what it returns.
func (f *mapFlags) prepare(ctx context.Context, p Process, out *output, r flake.Request) (prepared, error) {
	m, err := f.prepareSettings(ctx, p, out, r)
	if err != nil {
		return m, err
	}
	if err := m.systems(ctx, out); err != nil {
		m.close()
		return m, err
	}
	return m, nil
}

// prepareSettings is [mapFlags.prepare] without the systems and the connections, which [prepared.systems] adds.
func (f *mapFlags) prepareSettings(ctx context.Context, p Process, out *output, r flake.Request) (prepared, error) {
	if err := f.passwords.check(p); err != nil {
		return prepared{}, err
	}
	l, err := f.load(ctx, p, out, r)
	if err != nil {
		return prepared{}, err
	}
	f.passwords.noteUnused(p, l.nodes)
	if slices.ContainsFunc(l.nodes, elevates) || slices.ContainsFunc(l.nodes, skippable) {
		// Passwords depend on the login users, and nobody should wait for a build to be asked for one.
		// Offline hosts are looked for during the evaluation.
		m, err := f.prepareConnections(ctx, p, l)
		if err != nil {
			l.close()
		}
		return m, err
	}
	dir, err := ssh.NewRunDir(p.getenv)
	if err != nil {
		l.close()
		return prepared{}, err
	}
	nodes := slices.Clone(l.nodes) // the others get their systems meanwhile
	return prepared{loaded: l, dir: dir, identify: func(ctx context.Context) (map[string]*ssh.Identity, error) {
		return f.connections.prepare(ctx, p, dir, nodes, l.clientConfig)
	}}, nil
}

// systems is [loaded.systems] with [prepared.evaluate].
func (m *prepared) systems(ctx context.Context, out *output) error {
	return m.announce(out, m.evaluate(ctx, nil))
}

// evaluate is [loaded.evaluate] and prepares the connections meanwhile. A wrong setting of theirs ends the evaluation.
func (m *prepared) evaluate(ctx context.Context, each func(nodemap.Node)) error {
	if m.identify == nil {
		return m.loaded.evaluate(ctx, each)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var wrong error
	var identifying conc.WaitGroup
	identifying.Go(func() {
		if m.identities, wrong = m.identify(ctx); wrong != nil {
			stop()
		}
	})
	err := m.loaded.evaluate(ctx, each)
	identifying.Wait()
	return cmp.Or(wrong, err)
}

func (f *mapFlags) prepareConnections(ctx context.Context, p Process, m loaded) (prepared, error) {
	dir, err := ssh.NewRunDir(p.getenv)
	if err != nil {
		return prepared{}, err
	}
	identities, err := f.connections.prepare(ctx, p, dir, m.nodes, m.clientConfig)
	if err == nil {
		err = f.passwords.elevate(ctx, p, m.nodes, identities)
	}
	if err != nil {
		_ = dir.Close()
		return prepared{}, err
	}
	return prepared{loaded: m, identities: identities, dir: dir}, nil
}

// withConnections loads the map, prepares the connections to the nodes that args name, or to
// all nodes, and calls do. It contacts no host. The error has all problems of all nodes.
func (f *mapFlags) withConnections(cmd *cobra.Command, p Process, args []string, settingsOnly bool, do func(prepared) error) error {
	ctx := cmd.Context()
	a := argumentsOf(cmd, args)
	r := flake.Request{Ref: a.ref, Args: a.nix, SettingsOnly: settingsOnly}
	if len(a.words) > 0 {
		var err error
		if r.Include, err = nodemap.ParseSelectors(strings.Join(a.words, ",")); err != nil {
			return usageError{err}
		}
	}
	// Standard output is for the answer alone, so the records go to standard error.
	records := p
	records.Stdout = io.Discard
	out := newOutput(records, false, f.noProgress, false)
	loaded, err := f.load(ctx, p, out, r)
	if err != nil {
		return err
	}
	defer loaded.close()
	m, err := f.prepareConnections(ctx, p, loaded)
	if err == nil {
		defer func() { _ = m.dir.Close() }()
	}
	if err := loaded.systems(ctx, out); err != nil {
		return err
	}
	problems := unevaluated(loaded.nodes)
	if err != nil {
		problems = append(problems, err.Error())
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "\n"))
	}
	return do(m)
}

// unevaluated says which nodes don't evaluate, and why. Nodes with the same error, such as one in a
// file that they share, are named together.
func unevaluated(nodes []nodemap.Node) []string {
	var problems, reasons []string
	failed := map[string][]string{}
	for _, n := range nodes {
		if n.EvalError == "" {
			continue
		}
		cause := report.Causes(verdict.EvalFailed, n.EvalError)[0]
		if failed[cause] == nil {
			reasons = append(reasons, n.EvalError)
		}
		failed[cause] = append(failed[cause], n.Name)
	}
	for _, reason := range reasons {
		names := failed[report.Causes(verdict.EvalFailed, reason)[0]]
		who := "node " + names[0] + " does"
		if len(names) > 1 {
			who = "nodes " + some(names) + " do"
		}
		problems = append(problems, fmt.Sprintf("%s not evaluate: %s", who, reason))
	}
	return problems
}

// readableConfig returns the path of the operator's ssh client configuration, empty for none.
// An unreadable file is an error: ssh must not silently connect without it.
func (f *mapFlags) readableConfig(p Process) (string, error) {
	path := or(f.sshConfig, p.getenv(settings.KeyConfig))
	if path == "" {
		return "", nil
	}
	if !filepath.IsAbs(path) && p.Dir != "" {
		path = filepath.Join(p.Dir, path)
	}
	if err := rereadable(path); err != nil {
		return "", fmt.Errorf("reading the ssh client configuration (%s or --ssh-config): %w", settings.KeyConfig, err)
	}
	return path, nil
}

// rereadable says why a file doesn't give its text to each reader. A pipe gives it only to the first.
func rereadable(path string) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && path != os.DevNull {
		return fmt.Errorf("%s is not a regular file; write the text to one, because each connection reads it", path)
	}
	_, err := os.ReadFile(path)
	return err
}
