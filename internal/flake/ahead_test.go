package flake

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nixtest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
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
// before everything has come.
func TestBuildComing(t *testing.T) {
	store := nixtest.New(t)
	m, err := evaluate(t, store, `{ nodes = builtins.genList (i: { name = "n${toString i}"; toplevel = system "a-system-${toString i}" (if i == 1 || i == 5 then { package = system "shared" { args = [ "-c" "exit 3" ]; }; } else { }); }) 6; }`, "nodes", nil)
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
	if err != nil || len(failed) != 2 || failed["n1"] == nil || !strings.Contains(fmt.Sprint(failed["n5"]), "shared.drv") {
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
