package flake

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// buildSpy calls begin with the names of the systems of each joint build.
type buildSpy struct {
	child.Runner
	mu     sync.Mutex
	builds []string
	begin  func(build int)
}

func (b *buildSpy) Run(ctx context.Context, c child.Command) (child.Result, error) {
	var names []string
	for _, arg := range c.Args {
		if _, name, found := strings.Cut(arg, "-system-"); found && strings.HasSuffix(name, ".drv!out") {
			names = append(names, strings.TrimSuffix(name, ".drv!out"))
		}
	}
	if len(names) > 0 && !slices.Contains(c.Args, "--dry-run") {
		b.mu.Lock()
		b.builds = append(b.builds, strings.Join(names, " "))
		n := len(b.builds)
		b.mu.Unlock()
		b.begin(n)
	}
	return b.Runner.Run(ctx, c)
}

// What is evaluated first is built while the rest is evaluated. After a failure nothing is built
// before everything has come. No name is that of a package, whose build would wait for the other systems.
func TestBuildComing(t *testing.T) {
	store := nixtest.New(t)
	m, err := evaluate(t, store, `{ nodes = builtins.genList (i: { name = "n${toString i}"; toplevel = system "nixos-system-${toString i}" (if i == 1 || i == 5 then { part = system "etc" { args = [ "-c" "exit 3" ]; }; } else { }); }) 6; }`, "nodes", nil)
	if err != nil {
		t.Fatal(err)
	}
	coming := make(chan nodemap.Node, len(m.Nodes))
	run := &buildSpy{Runner: store.Runner}
	run.begin = func(build int) {
		switch build {
		case 1: // during the first build, two more systems come
			coming <- m.Nodes[1]
			coming <- m.Nodes[2]
		case 2: // which fails
			go func() {
				coming <- m.Nodes[3]
				coming <- m.Nodes[4]
				coming <- m.Nodes[5] // needs what has failed
				close(coming)
			}()
		}
	}
	coming <- m.Nodes[0]
	failed, err := Builder{Runner: run, Roots: t.TempDir()}.BuildComing(t.Context(), coming)
	if err != nil || len(failed) != 2 || failed["n1"] == nil || !strings.Contains(fmt.Sprint(failed["n5"]), "etc.drv") {
		t.Errorf("failed: %v, %v", failed, err)
	}
	if want := []string{"0", "1 2", "3 4"}; !slices.Equal(run.builds, want) {
		t.Errorf("got the builds %q, want %q", run.builds, want)
	}
}

// taking is a build that takes a while and leaves no result.
type taking time.Duration

func (d taking) Run(ctx context.Context, c child.Command) (child.Result, error) {
	select {
	case <-time.After(time.Duration(d)):
		return child.Result{}, nil
	case <-ctx.Done():
		return child.Result{}, &child.Error{Subject: c.Subject, ExitCode: -1, Cause: context.Cause(ctx)}
	}
}

// The limit counts the builds together, without the evaluation between them.
func TestLimitOfBuildComing(t *testing.T) {
	for each, want := range map[time.Duration]string{
		20 * time.Second: "<nil>",
		40 * time.Second: "nix-store --realise: building took longer than 1m0s",
	} {
		synctest.Test(t, func(t *testing.T) {
			coming := make(chan nodemap.Node)
			go func() {
				defer close(coming)
				for _, name := range []string{"a", "b"} {
					coming <- nodemap.Node{Name: name, Toplevel: storepath.MustParse("/nix/store/00000000000000000000000000000000-" + name)}
					time.Sleep(time.Hour)
				}
			}()
			_, err := Builder{Runner: taking(each), Roots: t.TempDir(), Limit: time.Minute}.BuildComing(t.Context(), coming)
			if fmt.Sprint(err) != want {
				t.Errorf("builds of %v: got %v, want %s", each, err, want)
			}
			for range coming { // what nobody builds any more
			}
		})
	}
}

// dryRunSpy calls after when a dry run has ended.
type dryRunSpy struct {
	child.Runner
	after func()
}

func (d dryRunSpy) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if slices.Contains(c.Args, "--dry-run") {
		defer d.after()
	}
	return d.Runner.Run(ctx, c)
}

// The second system is evaluated just after Nix has said what the first one needs.
func TestOnlyPackagesWaitForOtherSystems(t *testing.T) {
	for needed, want := range map[string][]string{"browser-141": {"0 1"}, "etc": {"0", "1"}} {
		store := nixtest.New(t)
		m, err := evaluate(t, store, `{ nodes = builtins.genList (i: { name = "n${toString i}"; toplevel = system "nixos-system-${toString i}" { part = system "`+needed+`" { inherit i; }; }; }) 2; }`, "nodes", nil)
		if err != nil {
			t.Fatal(err)
		}
		coming := make(chan nodemap.Node, 2)
		coming <- m.Nodes[0]
		run := &buildSpy{begin: func(int) {}, Runner: dryRunSpy{store.Runner, func() {
			coming <- m.Nodes[1]
			close(coming)
		}}}
		failed, err := Builder{Runner: run, Roots: t.TempDir()}.BuildComing(t.Context(), coming)
		if err != nil || len(failed) > 0 || !slices.Equal(run.builds, want) {
			t.Errorf("with %s: got the builds %q, want %q; %v, %v", needed, run.builds, want, failed, err)
		}
	}
}

// overlapSpy stands for a Nix that builds for a while, and notes how many run at once.
type overlapSpy struct{ running, most atomic.Int32 }

func (o *overlapSpy) Run(context.Context, child.Command) (child.Result, error) {
	o.most.Store(max(o.most.Load(), o.running.Add(1)))
	time.Sleep(10 * time.Millisecond)
	o.running.Add(-1)
	return child.Result{}, nil
}

func TestBuildersTakeTurns(t *testing.T) {
	spy := &overlapSpy{}
	b := Builder{Runner: spy, Turn: new(sync.Mutex)}
	var builds sync.WaitGroup
	for range 4 {
		builds.Go(func() { _, _ = b.realise(t.Context(), "link", nil, b.watcher(nil, nil)) })
	}
	builds.Wait()
	if most := spy.most.Load(); most != 1 {
		t.Errorf("%d runs of Nix built at once", most)
	}
}
