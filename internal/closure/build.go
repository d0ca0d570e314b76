package closure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nixlog"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Build builds systems on the hosts that they are for. The host's own settings decide about jobs,
// remote builders and substituters.
type Build struct {
	// Limit bounds one build; 0 means none.
	Limit time.Duration
	// Logs passes on the output of builders as it comes. Without it an error has the last lines
	// of the failed builder's output.
	Logs bool
	// Options are settings of Nix, each a name and a value.
	Options [][2]string
}

// Order is what a host builds for itself.
type Order struct {
	// System is zero if there is none to build. Needs are the profiles, and what steps need.
	System nodemap.Need
	Needs  []nodemap.Need
	// Roots is a folder on the host for the links that protect the results from the garbage collector. If it is empty,
	// they are protected like a copied system.
	Roots string
	// Output receives Nix's messages, and Report how far the build is.
	Output io.Writer
	Report func(building.Status)
	// RunThere is the beginning of a command that runs a program on the host.
	RunThere string
}

// Builds is what a build needs of an open connection.
type Builds interface {
	Run(context.Context, remote.Script) error
	Reopen(context.Context) error
}

// Run builds an order, whose derivations the host has.
// A lost connection ends the build. Run then starts it again, up to [attempts]
// times; what was built by then stays. The error is an [*remote.Error] when the connection was lost for
// good, and otherwise in Nix's words.
func (b Build) Run(ctx context.Context, h Builds, o Order) error {
	if b.Limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, b.Limit, fmt.Errorf("building took longer than %v", b.Limit))
		defer cancel()
	}
	text := b.text(o)
	watcher := nixlog.Watcher{Messages: o.Output, Logs: b.Logs, Wanted: map[string][]nodemap.Need{"": append(slices.Clip(o.Needs), o.System)}}
	watcher.RunThere = o.RunThere
	return reconnecting(ctx, h, func() (err error) {
		if o.Report != nil {
			watcher.Tracker = nixlog.NewTracker(o.Report) // after a lost connection, Nix counts what is left
		}
		said := child.Tail{Limit: keptWords}
		fmt.Fprint(&said, watcher.Watch(func(log io.Writer) {
			err = h.Run(ctx, remote.Script{Doing: "building on the host", Text: text, Output: log, Most: -1, Timeout: -1, Attended: true})
		}))
		if failed, ok := errors.AsType[*remote.ExitError](err); ok {
			return errors.New(buildWords(said.Text(), failed.Words))
		}
		if ctx.Err() != nil && err != nil {
			return fmt.Errorf("building on the host: %w", context.Cause(ctx))
		}
		return err
	})
}

// reconnecting calls do again over a new connection if the old one is lost.
func reconnecting(ctx context.Context, h Builds, do func() error) error {
	for try := 1; ; try++ {
		err := do()
		if !remote.IsLost(err) || ctx.Err() != nil || try == attempts {
			return err
		}
		if again := h.Reopen(ctx); again != nil {
			return fmt.Errorf("%w; connecting again: %w", err, again)
		}
	}
}

func (b Build) text(o Order) string {
	wanted := slices.Clone(o.Needs)
	if !o.System.Path.IsZero() {
		wanted = slices.Insert(wanted, 0, o.System)
	}
	targets := lists.Map(wanted, nodemap.Need.Target)
	results := lists.Map(wanted, func(need nodemap.Need) string { return need.Path.String() })
	var settings strings.Builder
	for _, option := range b.Options {
		fmt.Fprintf(&settings, "%s = %s\n", option[0], strings.Join(strings.Fields(option[1]), " "))
	}
	return program("build.sh", shell.Vars{
		"own_roots": o.Roots, "settings": settings.String(), "keep_going": strconv.FormatBool(!building.StopsAtFirstError(b.Options)),
		"system": o.System.Path.String(), "targets": strings.Join(targets, "\n"), "results": strings.Join(results, "\n"),
	})
}

// buildWords are Nix's messages about a failed build, from the first error on, or all when there is
// none. The last one only repeats the command, so it is left out.
func buildWords(said, more string) string {
	text := strings.TrimSpace(said + "\n" + more)
	if _, after, found := strings.Cut("\n"+text, "\nerror:"); found {
		text = "error:" + after
	}
	if text == "" {
		return "the host's store still lacks the system after the build, and gives no reason"
	}
	first, rest, _ := strings.Cut(text, "\n")
	rest = lists.WithoutLines(rest, func(line string) bool { return strings.HasPrefix(line, "error: build of '") })
	return strings.TrimSpace(first + "\n" + rest)
}
