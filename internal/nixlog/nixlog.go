// Package nixlog reads what Nix prints with --log-format internal-json: how far a build is, and why it failed.
//
// The log may come from a host, so all that is kept of it has a limit.
package nixlog

import (
	"bytes"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// The numbers of ActivityType, ResultType and Verbosity in Nix's libutil.
const (
	actCopyPath = 100
	actDownload = 101
	actFetches  = 103
	actBuilds   = 104
	actBuild    = 105

	resLogLine  = 101
	resPhase    = 104
	resProgress = 105
	resExpected = 106
	resHookLine = 107

	levelInfo = 3
)

const (
	maxText       = 1 << 20 // bytes of a line, and of all messages
	maxStart      = 8 << 10 // bytes of the line that starts an activity
	maxActivities = 1024
	tailBytes     = 16 << 10
	maxShown      = 500 // bytes of a builder's line in the meter; half of a longer one could show half a secret
	tailLines     = 25
)

// Watcher says who watches a build. Its zero value shows nothing.
type Watcher struct {
	// Messages receives the lines that are worth reading while the build runs.
	Messages io.Writer
	// Logs adds the builders' output to Messages. Without it, the error of a failed builder has its last lines.
	Logs bool
	// Tracker learns how far the build is.
	Tracker *Tracker
	// Wanted has the results that Nix is asked for, by node.
	Wanted map[string][]nodemap.Need
	// Here says that Nix builds in this machine's store.
	Here bool
	// RunThere is the beginning of a command that runs a program on the machine that builds. It is empty for this machine.
	RunThere string
}

// Watch calls run, which must write Nix's standard error to its argument. It returns Nix's messages as plain text.
func (w Watcher) Watch(run func(io.Writer)) string {
	l := newLog(w)
	end := make(chan struct{})
	var metering sync.WaitGroup
	metering.Go(func() {
		for w.Tracker != nil {
			select {
			case <-end:
				return
			case now := <-time.After(time.Second):
				l.report(l.status(now))
			}
		}
	})
	func() {
		defer metering.Wait()
		defer close(end)
		run(l)
	}()
	l.endLine()
	if w.Tracker != nil {
		l.running = nil
		last := l.status(time.Now())
		last.Ended = true
		l.report(last)
	}
	return l.words.Text()
}

// report gives the tracker a status, after the builds that have failed since the last one. If Nix does nothing else, it is
// about to exit, and the failures wait for that.
func (l *log) report(s building.Status) {
	isBusy := len(s.Running) > 0 || s.Fetched < s.ToFetch // small downloads have no row
	if s.Ended || isBusy {
		for _, failure := range l.newFailures() {
			l.Tracker.fail(failure, s.Ended)
		}
	}
	l.Tracker.update(s)
}

// activity is something that Nix has started.
type activity struct {
	building.Activity
	id   uint64
	kind int64
	text string

	innerID    uint64     // of a build that its remote builder reports too
	derivation string     // of a build
	output     child.Tail // of a build
	bytes      int64      // that a download has received, or that a copy expects
	failure    string     // the error about a build
	isReported bool       // the tracker knows that the build has failed
}

type log struct {
	Watcher

	mu    sync.Mutex
	line  []byte
	words child.Tail
	// running is in the order of starts. builds has ended ones too: an error can come after the end.
	running, builds []*activity

	work   *building.Work
	stages map[string]stage
	// needed has the builds of each node. It is nil until Nix's list is complete.
	needed map[string]map[string]bool
	counts building.Counts
	// counted is when Nix counted a build whose stop may still follow.
	counted time.Time
}

func newLog(w Watcher) *log {
	if w.Messages == nil {
		w.Messages = io.Discard
	}
	return &log{Watcher: w, words: child.Tail{Limit: maxText}, work: building.NewWork(ReadDerivation), stages: map[string]stage{}}
}

func (l *log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for part := range bytes.Lines(p) {
		if len(l.line) <= maxText {
			l.line = append(l.line, part...)
		}
		if part[len(part)-1] == '\n' {
			l.endLine()
		}
	}
	return len(p), nil
}

func (l *log) endLine() {
	line := strings.TrimRight(string(l.line), "\r\n")
	switch event, structured := strings.CutPrefix(line, "@nix "); {
	case len(l.line) > maxText: // half a line could show half a secret
		l.message("(a line of more than " + bytesize.Text(maxText) + " is left out)")
	case structured:
		l.event(gjson.Parse(event))
	case line != "":
		l.message(line)
	}
	l.line = l.line[:0]
}

func (l *log) event(e gjson.Result) {
	action, id := e.Get("action").Str, e.Get("id").Uint()
	i := slices.IndexFunc(l.running, func(a *activity) bool { return a.id == id || (action == "result" && id != 0 && a.innerID == id) })
	switch {
	case action == "msg":
		l.message(redact.Plain(e.Get("msg").Str))
	case action == "start" && len(e.Raw) <= maxStart:
		l.start(id, e)
	case action == "stop" && i >= 0:
		if a := l.running[i]; l.stages[a.derivation] == started {
			l.advance(a.derivation, stopped)
			l.counted = time.Time{}
		}
		l.running = slices.Delete(l.running, i, i+1)
	case action == "result" && i >= 0:
		l.result(l.running[i], e.Get("type").Int(), e.Get("fields"))
	}
}

func (l *log) start(id uint64, e gjson.Result) {
	a := &activity{id: id, kind: e.Get("type").Int(), Activity: building.Activity{Since: time.Now()}}
	subject := e.Get("fields.0").Str
	switch a.kind {
	case actBuilds, actFetches:
		l.takeList()
		if slices.ContainsFunc(l.running, func(b *activity) bool { return b.kind == a.kind }) {
			return // a remote builder's own counts
		}
	case actCopyPath:
		a.Name, a.Phase = l.work.Label(subject), "copy"
		if l.work.Fetches[subject] {
			a.Phase = "download"
		}
	case actBuild:
		l.takeList()
		l.advance(subject, started)
		isSame := func(b *activity) bool { return b.kind == actBuild && b.derivation == subject }
		if i := slices.IndexFunc(l.running, isSame); i >= 0 {
			l.running[i].innerID = id
			return
		}
		a.derivation, a.output.Limit = subject, tailBytes
		a.Name = l.work.Label(subject)
		if builder, err := url.Parse(e.Get("fields.1").Str); err == nil && builder.Host != "" {
			a.Where = "on " + builder.Hostname()
		}
		// Determinate Nix starts a build again after it has waited for a free slot. Only the last start has the output.
		l.builds = keep(slices.DeleteFunc(l.builds, isSame), a)
	default:
		if e.Get("level").Int() <= levelInfo {
			a.text = strings.ReplaceAll(redact.Plain(e.Get("text").Str), "\n", " ")
		}
	}
	l.running = keep(l.running, a)
}

// keep adds an activity to a list, and forgets the oldest one if the list is full.
func keep(list []*activity, a *activity) []*activity {
	return append(list[max(0, len(list)+1-maxActivities):], a)
}

func (l *log) result(a *activity, kind int64, fields gjson.Result) {
	first, second := fields.Get("0"), fields.Get("1").Int()
	switch {
	case kind == resLogLine && l.Logs:
		fmt.Fprintf(l.Messages, "%s> %s\n", a.Name, redact.Plain(first.Str))
		a.addOutput(first.Str)
	case kind == resHookLine && l.Logs:
		fmt.Fprintf(l.Messages, "post-build-hook> %s\n", redact.Plain(first.Str))
	case kind == resLogLine && a.kind == actBuild:
		if line := strings.Join(strings.Fields(redact.Plain(first.Str)), " "); line != "" && len(line) <= maxShown {
			a.Detail = strings.Clone(line)
		}
		a.addOutput(first.Str)
	case kind == resPhase && len(first.Str) <= maxShown:
		a.Phase = strings.Clone(strings.TrimSuffix(redact.Plain(first.Str), "Phase"))
	case kind == resExpected && first.Int() == actDownload:
		l.counts.ToDownload = second
	case kind != resProgress:
	case a.kind == actBuilds: // done, expected, running, failed
		if built, broken := first.Int(), fields.Get("3").Int(); built+broken > l.counts.Built+l.counts.Failed {
			l.counts.Built, l.counts.Failed = built, broken
			l.counted = time.Now()
		}
	case a.kind == actFetches:
		// Nix also expects each path that it is about to build, until no cache turns out to have it.
		l.counts.Fetched, l.counts.ToFetch = first.Int(), max(first.Int(), int64(len(l.work.Fetches)))
	case a.kind == actCopyPath:
		a.bytes, a.Detail = second, building.Share(first.Int(), second)
	case a.kind == actDownload && l.counts.ToDownload > 0: // earlier ones only ask what caches have
		l.counts.Downloaded += first.Int() - a.bytes
		a.bytes = first.Int()
	}
}

// addOutput keeps a line of a builder. It writes in pieces, so that a long line leaves no large buffer behind.
func (a *activity) addOutput(line string) {
	if a.kind != actBuild {
		return
	}
	for piece := range slices.Chunk([]byte(redact.Plain(line)+"\n"), tailBytes) {
		_, _ = a.output.Write(piece)
	}
}

func (l *log) message(text string) {
	if l.work.Add(text) {
		return
	}
	first, _, _ := strings.Cut(text, "\n")
	built := slices.IndexFunc(l.builds, func(a *activity) bool { return strings.Contains(first, "'"+a.derivation+"'") })
	switch {
	case !strings.HasPrefix(text, "error:") || !strings.Contains(first, ".drv"):
		fmt.Fprintln(l.Messages, text)
	case built >= 0 && !strings.HasPrefix(text, "error: build of '"):
		a := l.builds[built]
		fmt.Fprintf(l.Messages, "building %s failed\n", a.Name)
		l.advance(a.derivation, failed)
		text = l.explain(a, text)
		if !a.isReported {
			a.failure = text
		}
	}
	fmt.Fprintln(&l.words, text)
}
