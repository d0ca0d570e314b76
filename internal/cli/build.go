package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// build builds the systems that the store lacks, and returns the errors of those that don't
// build, by node. find calls its argument with each node that has a system; it may take long, and
// what it has found is built meanwhile. Links in the run's directory protect the systems from the
// garbage collector until the run ends.
func (f *buildFlags) build(ctx context.Context, p Process, out *output, m prepared, find func(context.Context, func(nodemap.Node)) error) (map[string]error, error) {
	b, err := f.startBuilds(ctx, p, out, m, find)
	if err != nil {
		return nil, err
	}
	return b.wait()
}

// builds are under way.
type builds struct {
	// running ends with them.
	running context.Context
	// wait returns what [buildFlags.build] does. It must be called once.
	wait func() (map[string]error, error)
}

// startBuilds is [buildFlags.build], but returns when find has.
func (f *buildFlags) startBuilds(ctx context.Context, p Process, out *output, m prepared, find func(context.Context, func(nodemap.Node)) error) (*builds, error) {
	roots := filepath.Join(m.dir.Path, "roots")
	if err := os.Mkdir(roots, 0o700); err != nil {
		return nil, fmt.Errorf("making a directory for gc roots: %w", err)
	}
	progress := out.lines(report.Build)
	builder := flake.Builder{Runner: p.nix(m.untrusted), Roots: roots, Limit: f.buildTimeout, Options: m.options, Logs: f.logs, Stderr: progress}
	builder.Meter = func(text string) {
		out.emit(report.Record{Progress: &report.Progress{Time: time.Now(), Phase: report.Build, Text: text, Meter: true}})
	}
	if m.mapping != nil {
		// With lines of its own, since both may build at once.
		early, lines := builder, out.lines(report.Build)
		defer lines.Flush()
		early.Stderr, m.mapping.Builder = lines, &early
	}
	// Whoever fails first stops the other.
	ctx, stop := context.WithCancelCause(ctx)
	running, ended := context.WithCancel(ctx)
	var began time.Time
	found := make(chan nodemap.Node, len(m.nodes)) // has room for all, so that nobody waits for a build
	var failed map[string]error
	var building conc.WaitGroup
	building.Go(func() {
		defer ended()
		defer progress.Flush()
		var err error
		if failed, err = builder.BuildComing(ctx, found); err != nil {
			stop(err)
		}
	})
	err := find(ctx, func(n nodemap.Node) {
		if began.IsZero() {
			began = time.Now()
			out.emit(report.Record{Progress: &report.Progress{Time: began, Phase: report.Build, Begins: true}})
		}
		found <- n
	})
	if err != nil {
		stop(err)
		close(found)
		building.Wait()
		return nil, context.Cause(ctx)
	}
	close(found)
	return &builds{running, func() (map[string]error, error) {
		defer stop(nil)
		building.Wait()
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}
		phase := &report.Phase{Time: time.Now(), Name: report.Build, OK: true}
		if !began.IsZero() {
			phase.Seconds = time.Since(began).Seconds()
		}
		out.emit(report.Record{Phase: phase})
		return failed, nil
	}}, nil
}

// here limits a build to what the deployer builds. Whoever builds a system also builds what its
// steps need on the host.
func here(overrides nodemap.Deploy, noSteps bool, build func(nodemap.Node)) func(nodemap.Node) {
	return func(n nodemap.Node) {
		if n.BuildsElsewhere(overrides) {
			n.Toplevel, n.DrvPath, n.Needs = storepath.Path{}, storepath.Path{}, n.DeployerNeeds()
		}
		if noSteps {
			n.Needs = nil
		}
		if !n.Toplevel.IsZero() || len(n.Needs) > 0 {
			build(n)
		}
	}
}

// link makes the links of --keep-result. failed has the nodes whose systems did not build.
func (f *resultFlags) link(ctx context.Context, p Process, nodes []nodemap.Node, failed map[string]error) error {
	if f.keepIn == "" {
		return nil
	}
	dir, err := filepath.Abs(p.path(f.keepIn))
	if err != nil {
		return err
	}
	links := map[string]string{}
	for _, n := range nodes {
		if !n.Toplevel.IsZero() && failed[n.Name] == nil {
			links[filepath.Join(dir, "result-"+n.Name)] = n.Toplevel.String()
		}
	}
	return flake.Builder{Runner: p.local()}.Link(ctx, links)
}
