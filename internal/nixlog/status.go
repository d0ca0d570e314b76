package nixlog

import (
	"os"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

const (
	// A download gets a row if it is large or slow.
	largeDownload = 10_000_000
	slowDownload  = 5 * time.Second
	// stopDelay is how long the stop of a build may take to follow the count that includes it.
	stopDelay = 200 * time.Millisecond

	maxDerivation = 16 << 20 // bytes
)

// stage is how far a derivation on Nix's list is.
type stage int

const (
	pending stage = iota
	started
	stopped // with a result that isn't known yet
	succeeded
	failed
)

func (l *log) advance(drv string, to stage) {
	if _, listed := l.work.Builds[drv]; listed {
		l.stages[strings.Clone(drv)] = to
	}
}

func (l *log) count(stages ...stage) (n int64) {
	for _, s := range l.stages {
		if slices.Contains(stages, s) {
			n++
		}
	}
	return n
}

// settle finds out how builds have ended. Nix counts its successes and failures, but a build's stop doesn't say which it was.
// Nix 2.8 to 2.26, at least, even hold back the stops and errors of the derivations that they were asked for until they exit.
func (l *log) settle(now time.Time) {
	open := map[string]bool{}
	for _, results := range l.Wanted {
		for _, result := range results {
			switch drv := result.DrvPath.String(); {
			case l.stages[drv] != started && l.stages[drv] != stopped:
			case l.isFinished(result):
				l.stages[drv] = succeeded
			case l.stages[drv] == started:
				open[drv] = true
			}
		}
	}
	unexplained := l.counts.Built + l.counts.Failed - l.count(stopped, succeeded, failed)
	if unexplained >= int64(len(open)) && now.Sub(l.counted) >= stopDelay {
		for drv := range open {
			l.stages[drv] = stopped
		}
	}
	outcome := stopped
	switch {
	case l.count(stopped, succeeded) <= l.counts.Built && l.count(failed) >= l.counts.Failed:
		outcome = succeeded
	case l.count(stopped, failed) <= l.counts.Failed && l.count(succeeded) >= l.counts.Built:
		outcome = failed
	}
	for drv, s := range l.stages {
		if s == stopped {
			l.stages[drv] = outcome
		}
	}
}

// isFinished looks for a result in this machine's store. Nix deletes the lock file of a path once that is valid.
func (l *log) isFinished(result nodemap.Need) bool {
	if !l.Here {
		return false
	}
	_, missing := os.Lstat(result.Path.String())
	_, unlocked := os.Lstat(result.Path.String() + ".lock")
	return missing == nil && os.IsNotExist(unlocked)
}

// status says how far Nix is.
func (l *log) status(now time.Time) building.Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settle(now)
	s := building.Status{Counts: l.counts, Nodes: map[string]building.Node{}}
	// Nix's own number of expected builds includes what it then fetches instead.
	s.ToBuild = max(int64(len(l.work.Builds)), s.Built+s.Failed)
	var running []string
	for _, a := range l.running {
		switch {
		case a.kind == actBuild && l.stages[a.derivation] <= started:
			running = append(running, a.derivation)
			s.Running = append(s.Running, a.Activity)
		case a.kind == actCopyPath && (a.bytes >= largeDownload || now.Sub(a.Since) >= slowDownload):
			s.Running = append(s.Running, a.Activity)
		}
	}
	// Such as a wait for a lock or for a remote builder.
	if i := slices.IndexFunc(l.running, func(a *activity) bool { return a.text != "" }); i >= 0 && s.Running == nil {
		s.Running = []building.Activity{{Detail: l.running[i].text, Since: l.running[i].Since}}
	}
	for name := range l.needed {
		s.Nodes[name] = l.node(name, running)
	}
	return s
}

// node says what a node waits for. running are the derivations that Nix is building, the oldest first.
func (l *log) node(name string, running []string) building.Node {
	var broken []string
	for drv := range l.needed[name] {
		if l.stages[drv] == failed {
			broken = append(broken, l.work.Label(drv))
		}
	}
	if len(broken) > 0 {
		return building.Node{State: building.Failed, Build: slices.Min(broken)}
	}
	if !slices.ContainsFunc(l.Wanted[name], l.lacks) {
		return building.Node{State: building.Ready}
	}
	node := building.Node{State: building.Waiting}
	if i := slices.IndexFunc(running, func(drv string) bool { return l.needed[name][drv] }); i >= 0 {
		node.Build = l.work.Label(running[i])
	}
	return node
}

func (l *log) lacks(result nodemap.Need) bool {
	drv, path := result.DrvPath.String(), result.Path.String()
	if _, builds := l.work.Builds[drv]; builds {
		return l.stages[drv] != succeeded
	}
	return l.work.Unknown[drv] || l.work.Unknown[path] || (l.work.Fetches[path] && !l.isFinished(result))
}

// takeList uses Nix's list of what it will do, once that is complete.
func (l *log) takeList() {
	if l.needed != nil || l.work.Len() == 0 || l.Tracker == nil {
		return
	}
	l.needed = map[string]map[string]bool{}
	for name, results := range l.Wanted {
		l.needed[name] = l.work.NeededBy(results)
	}
	l.Tracker.announce(l.work)
}

// ReadDerivation returns the text of a derivation in this machine's store, or nothing if it can't be read.
func ReadDerivation(path string) string {
	if _, err := storepath.Parse(path); err != nil || !strings.HasSuffix(path, ".drv") {
		return ""
	}
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() || info.Size() > maxDerivation {
		return ""
	}
	text, _ := os.ReadFile(path)
	return string(text)
}
