package closure

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/nixlog"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed build.sh
var buildScript string

// Build builds systems on the hosts that they are for. The host's own settings decide about jobs,
// remote builders and substituters.
type Build struct {
	// Limit bounds one build; 0 means none.
	Limit time.Duration
	// Logs passes on the output of builders as it comes. Without it an error has the last lines
	// of the failed builder's output.
	Logs bool
}

// Builds is what a build needs of an open connection.
type Builds interface {
	Run(context.Context, remote.Script) error
	Reopen(context.Context) error
}

// Run builds a system whose derivation a host has, unless its path is zero, and what steps need beside it.
// It protects the results from the garbage collector. Nix's messages go to output, and how far it is to meter.
// A lost connection ends the build. Run then starts it again, up to [attempts]
// times; what was built by then stays. The error is an [*remote.Error] when the connection was lost for
// good, and otherwise in Nix's words.
func (b Build) Run(ctx context.Context, h Builds, system nodemap.Need, needs []nodemap.Need, output io.Writer, meter func(string)) error {
	if b.Limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, b.Limit, fmt.Errorf("building took longer than %v", b.Limit))
		defer cancel()
	}
	text := b.text(system, needs)
	return reconnecting(ctx, h, func() (err error) {
		said := child.Tail{Limit: keptWords}
		fmt.Fprint(&said, nixlog.Watcher{Messages: output, Logs: b.Logs, Meter: meter}.Watch(func(log io.Writer) {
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

func (b Build) text(system nodemap.Need, needs []nodemap.Need) string {
	wanted := slices.Clone(needs)
	if !system.Path.IsZero() {
		wanted = slices.Insert(wanted, 0, system)
	}
	var targets, results []string
	for _, need := range wanted {
		targets, results = append(targets, need.Target()), append(results, need.Path.String())
	}
	return shell.Assign(shell.Vars{
		"system": system.Path.String(), "targets": strings.Join(targets, "\n"), "results": strings.Join(results, "\n"),
	}) + shell.WithoutComments(buildScript)
}

// buildWords are Nix's messages about a failed build, from the first error on, or all when there is
// none. The last one only repeats the command, so it is left out.
func buildWords(said, more string) string {
	text := strings.TrimSpace(said + "\n" + more)
	if _, after, found := strings.Cut("\n"+text, "\nerror:"); found {
		text = "error:" + after
	}
	var kept []string
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, "error: build of '") || len(kept) == 0 {
			kept = append(kept, line)
		}
	}
	if kept == nil {
		return "the host's store still lacks the system after the build, and gives no reason"
	}
	return strings.TrimSpace(strings.Join(kept, ""))
}
