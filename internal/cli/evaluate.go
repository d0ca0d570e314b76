package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// mapping is a flake's node map and what evaluates its systems.
type mapping struct {
	*flake.Session
	began time.Time
	flags *mapFlags
	out   *output
	close func()
}

// open evaluates the node map of a flake without its systems. The caller must close it.
func (f *mapFlags) open(ctx context.Context, p Process, out *output, r flake.Request) (*mapping, error) {
	if r.Ref != nodemap.DefaultFlake || !hasFile(p, nodemap.Hive) {
		return f.openExactly(ctx, p, out, r)
	}
	// As for colmena, the nearer file counts. But a node map of ours always does.
	if hasFlake(p) {
		switch m, err := f.openExactly(ctx, p, out, r); {
		case errors.Is(err, flake.ErrNoNodes):
		case err != nil:
			return nil, err
		case m.Map.Implied && hasFile(p, "flake.nix"):
			m.Map.Remarks = append(m.Map.Remarks, "ignoring the addresses and users in hive.nix; to use them, name ./hive.nix")
			return m, nil
		case !m.Map.Implied && (m.Map.Tool == "" || hasFile(p, "flake.nix")):
			return m, nil
		default:
			m.Close()
		}
	}
	r.Ref = "./" + nodemap.Hive
	return f.openExactly(ctx, p, out, r)
}

// openExactly is [mapFlags.open] without a look for hive.nix.
func (f *mapFlags) openExactly(ctx context.Context, p Process, out *output, r flake.Request) (*mapping, error) {
	if nodemap.IsHive(r.Ref) && f.untrusted {
		return nil, fmt.Errorf("--untrusted can't evaluate %s: %s", r.Ref, needTrust["--file"])
	}
	m := &mapping{began: time.Now(), flags: f, out: out}
	evaluator, dir, err := f.evaluator(ctx, p, r.Ref)
	if err != nil {
		return nil, err
	}
	output := &nixOutput{out: out, all: f.showTrace, shown: map[string]bool{}}
	r.Stderr = output.writer
	m.close = func() {
		output.flush()
		_ = dir.Close()
	}
	if m.Session, err = evaluator.Open(ctx, r); err != nil {
		m.close()
		return nil, err
	}
	m.Progress = m.progress()
	return m, nil
}

// Close ends the evaluation.
func (m *mapping) Close() {
	m.Session.Close()
	m.close()
}

// progressInterval keeps the records about the progress of an evaluation few.
const progressInterval = time.Second

// progress returns a function that reports how many systems are evaluated.
func (m *mapping) progress() func(done, total int) {
	last := time.Now()
	return func(done, total int) {
		if now := time.Now(); done < total && now.Sub(last) >= progressInterval {
			last = now
			m.out.emit(report.Record{Progress: &report.Progress{
				Time: now, Phase: report.Evaluate, Meter: true, Done: done, Total: total, Text: fmt.Sprintf("evaluated %d of %s", done, counted(total, "system")),
			}})
		}
	}
}

// systems evaluates the systems of the selected nodes. It calls each with every node that has its
// system, one at a time; each may be nil.
func (m *mapping) systems(ctx context.Context, each func(nodemap.Node)) error {
	if err := m.Systems(ctx, each); err != nil {
		return err
	}
	how := m.Map.Evaluation
	phase := &report.Phase{
		Time: time.Now(), Name: report.Evaluate, OK: true, Seconds: time.Since(m.began).Seconds(),
		Cache: m.flags.cacheUse(how), Notes: how.Warnings,
	}
	if how.Cached {
		phase.Detail = "evaluation: cached"
	}
	m.out.emit(report.Record{Phase: phase})
	return nil
}

// nixOutput shows what several runs of Nix print. The evaluator returns each error as a value, but
// Nix prints it as well, and each run repeats the warnings of the others.
type nixOutput struct {
	out *output
	// all shows everything.
	all bool

	mu    sync.Mutex
	shown map[string]bool
	runs  []*report.Lines
}

// writer returns a writer for one run of Nix.
func (o *nixOutput) writer() io.Writer {
	lines := o.out.lines(report.Evaluate)
	show, inError := lines.Line, false
	lines.Line = func(text string) {
		inError = strings.HasPrefix(text, "error:") || inError && (text == "" || strings.HasPrefix(text, " "))
		o.mu.Lock()
		again := o.shown[text]
		o.shown[text] = true
		o.mu.Unlock()
		if o.all || !inError && !again && !evaluation.Busy(text) {
			show(text)
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.runs = append(o.runs, lines)
	return lines
}

// flush shows unfinished last lines. No run may write any more.
func (o *nixOutput) flush() {
	for _, lines := range o.runs {
		lines.Flush()
	}
}

// evaluator returns one that may read the flake ref, and makes git's ssh follow the same rules as ours. The caller must
// close the directory of its files.
func (f *mapFlags) evaluator(ctx context.Context, p Process, ref string) (flake.Evaluator, *ssh.RunDir, error) {
	exact, err := refuseForeign(p, ref)
	if err != nil {
		return flake.Evaluator{}, nil, err
	}
	runner, err := flakeRunner(p, f.untrusted)
	if err != nil {
		return flake.Evaluator{}, nil, err
	}
	dir, err := ssh.NewRunDir(p.getenv)
	if err != nil {
		return flake.Evaluator{}, nil, err
	}
	env, err := f.fetchEnv(ctx, p, dir)
	if err != nil {
		_ = dir.Close()
		return flake.Evaluator{}, nil, err
	}
	runner.Env = slices.Concat(runner.Env, env)
	return flake.Evaluator{Runner: runner, Exact: exact, Limit: f.evalTimeout, Cache: f.evalCache(p), Processes: f.evalProcesses}, dir, nil
}

// fetchEnv is for the programs that Nix starts to fetch inputs.
func (f *mapFlags) fetchEnv(ctx context.Context, p Process, dir *ssh.RunDir) ([]string, error) {
	config, err := f.readableConfig(p)
	if err != nil {
		return nil, err
	}
	env, err := f.connections.client(p, dir).GitEnv(ctx, config, f.untrusted)
	if err != nil || !f.untrusted {
		return env, err
	}
	hgrc, err := dir.Write("hgrc", trust.NoMercurial)
	// Nix believes what a lock file says about a commit's content, and remembers that for all later flakes.
	cache := filepath.Join(dir.Path, "cache")
	return append(env, "HGRCPATH="+hgrc, "XDG_CACHE_HOME="+cache, "NIX_CACHE_HOME="+filepath.Join(cache, "nix")), err
}

// nixOptions returns the names and values of --option.
func (f *mapFlags) nixOptions() ([][2]string, error) {
	pairs := f.nix.options()
	for _, item := range f.nixOptionItems {
		name, value, ok := cut(item)
		if !ok {
			return nil, usageError{fmt.Errorf("--option %q: write a name and a value", item)}
		}
		pairs = append(pairs, [2]string{name, value})
	}
	return pairs, nil
}

// evalCache is where to keep evaluations, unless --no-eval-cache forbids it.
func (f *mapFlags) evalCache(p Process) *evaluation.Cache {
	// Running Nix reports it if it is missing.
	nix, _ := p.local().Find("nix")
	cache := &evaluation.Cache{Base: cacheDir(p), Nix: nix, Env: p.Env}
	if f.noEvalCache {
		cache.Off = "--no-eval-cache"
	}
	return cache
}

// cacheDir is the user's cache directory by the XDG base directory specification, which
// ignores relative paths; empty for none.
func cacheDir(p Process) string {
	if dir := p.getenv("XDG_CACHE_HOME"); filepath.IsAbs(dir) {
		return dir
	}
	if home := p.getenv("HOME"); filepath.IsAbs(home) {
		return filepath.Join(home, ".cache")
	}
	return ""
}

// cacheUse describes what the cache did for an evaluation, see [report.Phase].
func (f *mapFlags) cacheUse(e nodemap.Evaluation) string {
	switch {
	case e.Uncached != "":
		return "off: " + e.Uncached
	case e.Cached:
		return "hit"
	}
	return "miss"
}
