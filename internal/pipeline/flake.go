package pipeline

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

// Flake is a flake's node map and what evaluates its systems.
type Flake struct {
	*flake.Session
	began time.Time
	close func()
}

// Close ends the evaluation.
func (m *Flake) Close() {
	m.Session.Close()
	m.close()
}

// openFlake evaluates the node map of a flake without its systems. The caller must close it.
func (p *Pipeline) openFlake(ctx context.Context, r flake.Request) (*Flake, error) {
	hive := NearestHive(p.Deployer)
	if r.Ref != nodemap.DefaultFlake || hive == "" {
		return p.openExactly(ctx, r)
	}
	// As for colmena, the nearer file counts. But a node map of ours always does.
	if HasFlake(p.Deployer) {
		besideFlake := HasFile(Deployer{Dir: hiveFolder(p.Deployer, hive)}, "flake.nix")
		switch m, err := p.openExactly(ctx, r); {
		case errors.Is(err, flake.ErrNoNodes):
		case err != nil:
			return nil, err
		case m.Map.Implied && besideFlake:
			m.Map.Remarks = append(m.Map.Remarks, "ignoring the addresses and users in hive.nix; to use them, pass "+hive+" as the flake")
			return m, nil
		case m.Map.ListsOwnNodes(), !m.Map.Implied && besideFlake:
			return m, nil
		default:
			m.Close()
		}
	}
	if filepath.Dir(hive) != "." {
		p.notes = append(p.notes, "using "+hive)
	}
	r.Ref = hive
	return p.openExactly(ctx, r)
}

// openForTarget is [Pipeline.openFlake], but with --target-host it also finds a configuration that the flake's map for another
// tool leaves out, as nixos-rebuild does. It joins that map for the run, so the defaults and the other nodes still count.
func (p *Pipeline) openForTarget(ctx context.Context, r flake.Request) (*Flake, error) {
	m, err := p.openFlake(ctx, r)
	bad, isMapError := errors.AsType[*flake.MapError](err)
	namesOneHost := p.Select.TargetHost != nil && len(r.Include) == 1 && nodemap.IsFlake(r.Ref)
	if !isMapError || !bad.OutsideToolsMap || !namesOneHost {
		return m, err
	}
	p.outsideMap, r.Extra = true, []string{r.Include[0].Text}
	p.notes = append(p.notes, fmt.Sprintf("%s has no such node; using %s.%s, and leaving its host's secrets alone", bad.Ref, nodemap.Configurations, r.Extra[0]))
	return p.openFlake(ctx, r)
}

// openExactly is [Pipeline.openFlake] without a look for hive.nix.
func (p *Pipeline) openExactly(ctx context.Context, r flake.Request) (*Flake, error) {
	if isHive(p.Deployer, r.Ref) && p.Source.Untrusted {
		return nil, fmt.Errorf("--untrusted can't evaluate %s: %s", r.Ref, NoUntrustedFile)
	}
	m := &Flake{began: time.Now()}
	evaluator, dir, err := p.Evaluator(ctx, r.Ref)
	if err != nil {
		return nil, err
	}
	output := &nixOutput{p: p, shown: map[string]bool{}}
	if r.Stderr == nil {
		r.Stderr = output.writer
	}
	m.close = func() {
		output.flush()
		_ = dir.Close()
	}
	if m.Session, err = evaluator.Open(ctx, r); err != nil {
		m.close()
		if bad, ok := errors.AsType[*flake.MapError](err); ok && bad.Cause != nil && evaluator.Hive && !nodemap.IsHive(r.Ref) {
			bad.Cause = fmt.Errorf("%w\n%s was read as a hive of colmena; for a flake, name its folder", bad.Cause, r.Ref)
		}
		return nil, err
	}
	m.Progress = p.evalProgress()
	return m, nil
}

// nixOutput shows what several runs of Nix print. The evaluator returns each error as a value, but
// Nix prints it as well, and each run repeats the warnings of the others.
type nixOutput struct {
	p *Pipeline

	mu    sync.Mutex
	shown map[string]bool
	runs  []*report.Lines
}

// writer returns a writer for one run of Nix.
func (o *nixOutput) writer() io.Writer {
	lines := o.p.lines(report.Evaluate)
	show, inError, isProbe := lines.Line, false, false
	lines.Line = func(text string) {
		inError = strings.HasPrefix(text, "error:") || inError && (text == "" || strings.HasPrefix(text, " "))
		// We ask for outputs that a flake needn't have. If one is required, the run's own error says so.
		isProbe = inError && (flake.SaysNotProvided(text) || isProbe && !strings.HasPrefix(text, "error:"))
		o.mu.Lock()
		again := o.shown[text]
		o.shown[text] = true
		o.mu.Unlock()
		isNoise := evaluation.Busy(text) || evaluation.AboutKeepCached(text)
		if o.p.Source.ShowTrace && !isProbe || !inError && !again && !isNoise {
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

// Evaluator returns one that may read the flake ref, and makes git's ssh follow the same rules as ours. The caller must
// close the directory of its files.
func (r Request) Evaluator(ctx context.Context, ref string) (flake.Evaluator, *ssh.RunDir, error) {
	exact, err := refuseForeign(r.Deployer, ref)
	if err != nil {
		return flake.Evaluator{}, nil, err
	}
	runner, err := flakeRunner(r.Deployer, r.Source.Untrusted)
	if err != nil {
		return flake.Evaluator{}, nil, err
	}
	dir, err := ssh.NewRunDir(r.Getenv)
	if err != nil {
		return flake.Evaluator{}, nil, err
	}
	env, err := r.fetchEnv(ctx, dir)
	if err != nil {
		_ = dir.Close()
		return flake.Evaluator{}, nil, err
	}
	runner.Env = slices.Concat(runner.Env, env)
	return flake.Evaluator{
		Runner: runner, Dir: runner.Dir, Exact: exact, Limit: r.Source.Timeout, Cache: r.evalCache(), Processes: r.Source.Processes, OwnHeap: r.Getenv(flake.HeapVariable) != "",
		MapBuilders: !r.Source.Untrusted, Hive: isHive(r.Deployer, ref), Resolved: r.Source.Resolved,
	}, dir, nil
}

// fetchEnv is for the programs that Nix starts to fetch inputs.
func (r Request) fetchEnv(ctx context.Context, dir *ssh.RunDir) ([]string, error) {
	config, err := readableConfig(r.Deployer, r.Login.SSH.Config)
	if err != nil {
		return nil, err
	}
	env, err := r.sshClient(dir).GitEnv(ctx, config, r.Source.Untrusted)
	if err != nil || !r.Source.Untrusted {
		return env, err
	}
	hgrc, err := dir.Write("hgrc", trust.NoMercurial)
	// Nix believes what a lock file says about a commit's content, and remembers that for all later flakes.
	cache := filepath.Join(dir.Path, "cache")
	return append(env, "HGRCPATH="+hgrc, "XDG_CACHE_HOME="+cache, "NIX_CACHE_HOME="+filepath.Join(cache, "nix")), err
}

// evalCache is where to keep evaluations, unless --no-eval-cache forbids it.
func (r Request) evalCache() *evaluation.Cache {
	// Running Nix reports it if it is missing.
	nix, _ := r.Local().Find("nix")
	cache := &evaluation.Cache{Base: cacheDir(r.Deployer), Nix: nix, Env: r.Env}
	if r.Source.NoEvalCache {
		cache.Off = "--no-eval-cache"
	}
	return cache
}

// cacheDir is the user's cache directory by the XDG base directory specification, which
// ignores relative paths; empty for none.
func cacheDir(d Deployer) string {
	if dir := d.Getenv("XDG_CACHE_HOME"); filepath.IsAbs(dir) {
		return dir
	}
	if home := d.Getenv("HOME"); filepath.IsAbs(home) {
		return filepath.Join(home, ".cache")
	}
	return ""
}
