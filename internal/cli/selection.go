package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// stdinLimit is how long to wait for names on standard input. The program that writes
// them may need a while.
const stdinLimit = 5 * time.Minute

// selection returns the nodes that the flags ask for.
func (f *mapFlags) selection(ctx context.Context, p Process) (pipeline.Selection, error) {
	s := f.nodes
	s.TargetHost = ifGiven(f.given("target-host"), f.targetHost)
	s.SkipOffline = ifGiven(f.given("skip-offline"), f.skipOffline)
	err := f.addSelectors(ctx, p, &s)
	return s, err
}

// requireSelection refuses a command that names no nodes, whatever the map says.
func (f *mapFlags) requireSelection(m nodemap.Map) error {
	if len(f.on) == 0 && !f.nodes.All && !f.nodes.ThisMachine {
		return usageError{fmt.Errorf("name the nodes that you want, or pass --all\n  --all means: %s", report.Some(nodemap.Names(m.Nodes)))}
	}
	return nil
}

// addSelectors converts --on and --exclude to selectors.
func (f *mapFlags) addSelectors(ctx context.Context, p Process, r *pipeline.Selection) error {
	if r.All && len(f.on) > 0 {
		return usageError{errors.New("--all can't be used with a selection of nodes: use one or the other")}
	}
	reader := f.passwords.stdinReader()
	for _, s := range []struct {
		flag  string
		texts []string
		into  *[]nodemap.Selector
	}{{"on", f.on, &r.Include}, {"exclude", f.exclude, &r.Exclude}} {
		for _, text := range s.texts {
			var items []string
			for _, item := range strings.Split(text, ",") {
				if item = input.Value(item); item != "-" {
					items = append(items, item)
					continue
				}
				if reader != "" {
					return usageError{fmt.Errorf("--%s %q: --%s already reads standard input", s.flag, text, reader)}
				}
				reader = s.flag
				names, err := namesFromStdin(ctx, p.Stdin)
				if err != nil {
					return usageError{fmt.Errorf("--%s %q: %w", s.flag, text, err)}
				}
				// An empty list for --exclude leaves out nothing.
				if len(names) == 0 && s.flag == "on" {
					return usageError{fmt.Errorf("--%s %q: standard input names no node", s.flag, text)}
				}
				items = append(items, names...)
			}
			if len(items) == 0 {
				continue
			}
			selectors, err := nodemap.ParseSelectors(strings.Join(items, ","))
			if err != nil {
				return usageError{fmt.Errorf("--%s %q: %w", s.flag, text, err)}
			}
			*s.into = append(*s.into, selectors...)
		}
	}
	return nil
}

// namesFromStdin reads names that are separated by white space or commas.
func namesFromStdin(ctx context.Context, stdin io.Reader) ([]string, error) {
	if stdin == nil {
		return nil, nil
	}
	if file, ok := stdin.(*os.File); ok {
		if isTTY(file) {
			return nil, errors.New("standard input is a terminal; pipe the names in, or redirect them from a file")
		}
		ctx, cancel := context.WithTimeoutCause(ctx, stdinLimit, fmt.Errorf("standard input did not end within %v", stdinLimit))
		defer cancel()
		stdin = keyReader{ctx: ctx, stop: cancel, fd: int(file.Fd())}
	}
	text, err := input.Names.Read(stdin)
	if err != nil {
		return nil, fmt.Errorf("reading names from standard input: %w", err)
	}
	return strings.FieldsFunc(input.Lines(string(text)), func(r rune) bool { return r == ',' || unicode.IsSpace(r) }), nil
}
