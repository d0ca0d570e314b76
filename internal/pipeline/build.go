package pipeline

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nixlog"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// builds are under way, or have ended.
type builds struct {
	// running ends with them.
	running context.Context
	stop    context.CancelCauseFunc
	// wait is nil once [Pipeline.awaitBuilds] has called it.
	wait func() error
	// failed has the errors of the systems that don't build, by node.
	failed map[string]error
	seen   seenFailures
}

// buildSystems evaluates the systems and builds each as soon as it is known. It returns when the evaluation has ended.
func (p *Pipeline) buildSystems(ctx context.Context) error {
	return p.startBuilds(ctx, func(ctx context.Context, build func(nodemap.Node)) error {
		if err := p.evaluateOnline(ctx, p.deployersPart(build)); err != nil {
			return err
		}
		if p.Verb.Has(deploys) {
			p.notes = append(p.guessChanges(), p.notes...)
		}
		p.announce()
		return nil
	})
}

// keepPlannedSystems builds those systems of a plan file that the store lacks, and protects all from the garbage collector.
func (p *Pipeline) keepPlannedSystems(ctx context.Context) error {
	for _, n := range p.online() {
		if len(n.Payload()) == 0 { // its host was to evaluate it
			p.outdated[n.Name] = "the plan has no system for it: " + string(p.planned[n.Name].Verdict)
		}
	}
	return p.startBuilds(ctx, func(_ context.Context, build func(nodemap.Node)) error {
		for _, n := range p.online() {
			if len(n.Payload()) > 0 && p.builds.failed[n.Name] == nil {
				p.deployersPart(build)(n)
			}
		}
		return nil
	})
}

// buildStepNeeds builds what the steps of the nodes and the scripts of their profiles need; mostly that is nothing.
func (p *Pipeline) buildStepNeeds(ctx context.Context) error {
	var nodes []nodemap.Node
	for _, n := range p.Nodes {
		if p.Job.NoSteps {
			n.Needs = nil
		}
		if len(n.Needs)+len(n.ProfileNeeds()) > 0 {
			nodes = append(nodes, n)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return p.startBuilds(ctx, func(_ context.Context, build func(nodemap.Node)) error {
		for _, n := range nodes {
			build(n)
		}
		return nil
	})
}

// deployersPart limits a build to what the deployer builds. Whoever builds a system also builds what its steps need on the host.
func (p *Pipeline) deployersPart(build func(nodemap.Node)) func(nodemap.Node) {
	return func(n nodemap.Node) {
		if p.builtElsewhere(n) {
			n.Toplevel, n.DrvPath, n.Profiles, n.Needs = storepath.Path{}, storepath.Path{}, nil, n.DeployerNeeds()
		}
		if p.Job.NoSteps {
			n.Needs = nil
		}
		if len(n.Payload())+len(n.Needs) > 0 {
			build(n)
		}
	}
}

func (p *Pipeline) builtElsewhere(n nodemap.Node) bool {
	return p.evaluatesElsewhere(n) || n.BuildsOnHost(p.Overrides) || p.buildHostOf(n) != ""
}

// builtHere returns the nodes whose systems this machine builds.
func (p *Pipeline) builtHere() []nodemap.Node { return slices.DeleteFunc(p.online(), p.builtElsewhere) }

// startBuilds builds the systems that the store lacks. find calls its argument with each node that has a system; it may
// take long, and what it has found is built meanwhile. startBuilds returns when find has. Links in the run's directory protect the
// systems from the garbage collector until the run ends.
func (p *Pipeline) startBuilds(ctx context.Context, find func(context.Context, func(nodemap.Node)) error) error {
	roots := filepath.Join(p.runDir.Path, "roots")
	if err := os.Mkdir(roots, 0o700); err != nil {
		return fmt.Errorf("making a directory for gc roots: %w", err)
	}
	progress := p.lines(report.Build)
	builder := flake.Builder{Runner: p.caller().nix(p.Source.Untrusted), Roots: roots, Limit: p.Build.Timeout, Options: p.buildOptions, Logs: p.buildLogs, Stderr: progress}
	builder.Turn = new(sync.Mutex)
	show := func(s building.Status) { p.Emit(report.Record{Progress: new(report.BuildProgress(s, time.Now()))}) }
	builder.Tracker = nixlog.NewTracker(show)
	if p.Flake != nil {
		// With lines of its own, since both may write at once.
		early, lines := builder, p.lines(report.Build)
		defer lines.Flush()
		early.Tracker = nixlog.NewTracker(show)
		early.Stderr, p.Flake.Builder = lines, &early
	}
	// Whoever fails first stops the other.
	ctx, stop := context.WithCancelCause(ctx)
	showLine := progress.Line
	progress.Line = func(text string) {
		if !errors.Is(context.Cause(ctx), errNoHostLeft) { // Nix would say that the user has interrupted it
			showLine(text)
		}
	}
	running, ended := context.WithCancel(ctx)
	var began time.Time
	found := make(chan nodemap.Node, len(p.Nodes)) // has room for all, so that nobody waits for a build
	defer close(found)
	var failed map[string]error
	var working conc.WaitGroup
	working.Go(func() {
		defer ended()
		defer progress.Flush()
		var err error
		if failed, err = builder.BuildComing(ctx, found); err != nil {
			stop(err)
		}
	})
	p.onClose(func() {
		stop(nil)
		working.Wait()
		maps.Copy(p.builds.failed, failed) // for the report of a run that was stopped
	})
	err := find(ctx, func(n nodemap.Node) {
		if began.IsZero() {
			began = time.Now()
			p.Emit(report.Record{Progress: &report.Progress{Time: began, Phase: report.Build, Begins: true}})
		}
		builder.Tracker.Set(n.Name, building.Waiting)
		found <- n
	})
	if err != nil {
		stop(err)
		return context.Cause(ctx)
	}
	p.builds.stop = stop
	p.builds.running, p.builds.wait = running, func() error {
		working.Wait()
		phase := &report.Phase{Time: time.Now(), Name: report.Build, OK: true}
		if err := context.Cause(ctx); errors.Is(err, errNoHostLeft) {
			phase.OK, phase.Detail = false, err.Error()
		} else if err != nil {
			return err
		}
		if !began.IsZero() {
			phase.Seconds = time.Since(began).Seconds()
		}
		p.Emit(report.Record{Phase: phase})
		maps.Copy(p.builds.failed, failed)
		return nil
	}
	return nil
}

var errNoHostLeft = errors.New("stopped, because no host lets us in")

// stopBuilds ends the builds on this machine, unless the user wants links to their results.
func (p *Pipeline) stopBuilds() {
	if p.builds.wait != nil && p.Build.KeepResult == "" {
		p.builds.stop(errNoHostLeft)
	}
}

// awaitBuilds waits for the end of the builds, and makes the links of [Build.KeepResult].
func (p *Pipeline) awaitBuilds(ctx context.Context) error {
	wait := p.builds.wait
	if p.builds.wait = nil; wait == nil {
		return nil
	}
	if err := wait(); err != nil || p.Build.KeepResult == "" {
		return err
	}
	dir, err := filepath.Abs(p.caller().Path(p.Build.KeepResult))
	if err != nil {
		return err
	}
	links := map[string]string{}
	for _, n := range p.builtHere() {
		for _, profile := range append(slices.Clip(n.Profiles), nodemap.Profile{Name: nodemap.SystemProfile, Package: n.Toplevel}) {
			name := n.Name
			if profile.Name != nodemap.SystemProfile {
				name += "." + profile.Name
			}
			link := filepath.Join(dir, "result-"+name)
			switch {
			case profile.Package.IsZero() || p.builds.failed[n.Name] != nil:
			case links[link] != "":
				return fmt.Errorf("--keep-result: %s is the name of both a node and a profile; deselect one of them", name)
			default:
				links[link] = profile.Package.String()
			}
		}
	}
	return flake.Builder{Runner: p.caller().Local()}.Link(ctx, links)
}

// builtInterval is how often to look for finished systems during a build. Nix reports them only at its end.
const builtInterval = time.Second

// watchBuilds calls built with each node once the store has its system and what its steps need. It returns when ctx ends.
func watchBuilds(ctx context.Context, d Deployer, nodes []nodemap.Node, built func(name string)) {
	for nodes = slices.Clone(nodes); len(nodes) > 0; {
		if !wait.For(ctx, builtInterval) {
			return
		}
		nodes = slices.DeleteFunc(nodes, func(n nodemap.Node) bool {
			there := inStore(ctx, d, n)
			if there {
				built(n.Name)
			}
			return there
		})
	}
}

func inStore(ctx context.Context, d Deployer, n nodemap.Node) bool {
	var paths []string
	for _, need := range append(n.Payload(), n.Needs...) {
		if _, err := os.Lstat(need.Path.String()); err != nil {
			return false
		}
		paths = append(paths, need.Path.String())
	}
	invalid, err := closure.Invalid(ctx, d.Local(), paths) // a path exists while it is still being made
	return err == nil && len(invalid) == 0
}
