// Package nixlog reads what Nix prints with --log-format internal-json: how far a build is, and why it failed.
//
// The log may come from a host, so all that is kept of it has a limit.
package nixlog

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// The numbers of ActivityType, ResultType and Verbosity in Nix's libutil.
const (
	actDownload = 101
	actFetches  = 103
	actBuild    = 105

	resLogLine  = 101
	resProgress = 105
	resExpected = 106
	resHookLine = 107

	levelInfo = 3
)

const (
	maxText       = 1 << 20 // bytes of a line, and of all messages
	maxStart      = 8 << 10 // bytes of the line that starts an activity
	maxActivities = 1024
	tailBytes     = 4 << 10
	maxShown      = 500 // bytes of a builder's line in the meter; half of a longer one could show half a secret
	tailLines     = 25
)

// Watcher says who watches a build. Its zero value shows nothing.
type Watcher struct {
	// Messages receives the lines that are worth reading while the build runs.
	Messages io.Writer
	// Logs adds the builders' output to Messages. Without it, the error of a failed builder has its last lines.
	Logs bool
	// Meter receives how far the build is, each second.
	Meter func(string)
}

// Watch calls run, which must write Nix's standard error to its argument. It returns Nix's messages as plain text.
func (w Watcher) Watch(run func(io.Writer)) string {
	l := newLog(w)
	end := make(chan struct{})
	var metering sync.WaitGroup
	metering.Go(func() {
		for w.Meter != nil {
			select {
			case <-end:
				return
			case now := <-time.After(time.Second):
				if text := l.status(now); text != "" {
					w.Meter(text)
				}
			}
		}
	})
	func() {
		defer metering.Wait()
		defer close(end)
		run(l)
	}()
	l.endLine()
	return l.words.Text()
}

// activity is something that Nix has started.
type activity struct {
	id    uint64
	kind  int64
	began time.Time
	text  string

	derivation string     // of a build
	output     child.Tail // of a build
	lastLine   string     // of a build
	bytes      int64      // of a download
}

type log struct {
	Watcher

	mu    sync.Mutex
	line  []byte
	words child.Tail
	// running is in the order of starts. builds has ended ones too: an error can come after the end.
	running, builds []*activity
	// listing is set within Nix's list of what it will do.
	listing bool

	started, toBuild       int64
	fetched, toFetch       int64
	downloaded, toDownload int64
}

func newLog(w Watcher) *log {
	if w.Messages == nil {
		w.Messages = io.Discard
	}
	return &log{Watcher: w, words: child.Tail{Limit: maxText}}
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
	i := slices.IndexFunc(l.running, func(a *activity) bool { return a.id == id })
	switch {
	case action == "msg":
		l.message(redact.Plain(e.Get("msg").Str))
	case action == "start" && len(e.Raw) <= maxStart:
		a := &activity{id: id, kind: e.Get("type").Int(), began: time.Now()}
		if e.Get("level").Int() <= levelInfo {
			a.text = redact.Plain(e.Get("text").Str)
		}
		if a.kind == actBuild {
			a.derivation, a.output.Limit = e.Get("fields.0").Str, tailBytes
			// Determinate Nix starts a build again after it has waited for a free slot. Only the last start has the output.
			if earlier := slices.IndexFunc(l.builds, func(b *activity) bool { return b.derivation == a.derivation }); earlier >= 0 {
				l.builds[earlier] = a
			} else {
				l.builds = keep(l.builds, a)
				l.started++
			}
		}
		l.running = keep(l.running, a)
	case action == "stop" && i >= 0:
		l.running = slices.Delete(l.running, i, i+1)
	case action == "result" && i >= 0:
		l.result(l.running[i], e.Get("type").Int(), e.Get("fields.0"), e.Get("fields.1").Int())
	}
}

// keep adds an activity to a list, and forgets the oldest one if the list is full.
func keep(list []*activity, a *activity) []*activity {
	return append(list[max(0, len(list)+1-maxActivities):], a)
}

func (l *log) result(a *activity, kind int64, first gjson.Result, second int64) {
	switch {
	case kind == resLogLine && l.Logs:
		fmt.Fprintf(l.Messages, "%s> %s\n", name(a.derivation), redact.Plain(first.Str))
	case kind == resHookLine && l.Logs:
		fmt.Fprintf(l.Messages, "post-build-hook> %s\n", redact.Plain(first.Str))
	case kind == resLogLine && a.kind == actBuild:
		if line := strings.Join(strings.Fields(redact.Plain(first.Str)), " "); line != "" && len(line) <= maxShown {
			a.lastLine = " | " + line
		}
		// In pieces, so that a long line leaves no large buffer behind.
		for piece := range slices.Chunk([]byte(redact.Plain(first.Str)+"\n"), tailBytes) {
			_, _ = a.output.Write(piece)
		}
	case kind == resExpected && first.Int() == actDownload:
		l.toDownload = second
	case kind == resProgress && a.kind == actFetches:
		l.fetched, l.toFetch = first.Int(), second
	case kind == resProgress && a.kind == actDownload && l.toDownload > 0: // earlier ones only ask what caches have
		l.downloaded += first.Int() - a.bytes
		a.bytes = first.Int()
	}
}

var listHead = regexp.MustCompile(`^th(is|ese) .*will be (built|fetched)`)

func (l *log) message(text string) {
	if l.listing = listHead.MatchString(text) || l.listing && strings.HasPrefix(text, "  /"); l.listing {
		// Nix's own number of expected builds includes what it then fetches instead.
		if strings.HasSuffix(text, ".drv") {
			l.toBuild++
		}
		return
	}
	first, _, _ := strings.Cut(text, "\n")
	built := slices.IndexFunc(l.builds, func(a *activity) bool { return strings.Contains(first, "'"+a.derivation+"'") })
	switch {
	case !strings.HasPrefix(text, "error:") || !strings.Contains(first, ".drv"):
		fmt.Fprintln(l.Messages, text)
	case built >= 0 && !strings.HasPrefix(text, "error: build of '"):
		// The result has the whole error, and those of all that depends on this build.
		fmt.Fprintf(l.Messages, "building %s failed\n", name(l.builds[built].derivation))
		if !strings.Contains(text, " log lines:\n") { // only a daemon adds them in this format
			text += l.builds[built].lastLines()
		}
	}
	fmt.Fprintln(&l.words, text)
}

// lastLines continues an error with the end of the builder's output.
func (a *activity) lastLines() string {
	const indent = "\n       "
	output := a.output.Text()
	if output == "" {
		return ""
	}
	lines := strings.Split(output, "\n")
	lines = lines[max(0, len(lines)-tailLines):]
	return fmt.Sprintf("%slast %d log lines:", indent, len(lines)) + indent + "> " + strings.Join(lines, indent+"> ") +
		indent + "For full logs, run:" + indent + "  nix log " + a.derivation
}

// status says how far Nix is; empty if it does nothing worth a word. Of several builds it names the oldest.
func (l *log) status(now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var parts []string
	lastLine := ""
	if i := slices.IndexFunc(l.running, func(a *activity) bool { return a.kind == actBuild }); i >= 0 {
		a := l.running[i]
		lastLine = a.lastLine
		parts = append(parts, fmt.Sprintf("building %d of %d: %s, %v", l.started, max(l.started, l.toBuild), name(a.derivation), now.Sub(a.began).Round(time.Second)))
	}
	if l.fetched < l.toFetch {
		text := fmt.Sprintf("fetching %d of %d", l.fetched+1, l.toFetch)
		if l.downloaded > 0 {
			text += fmt.Sprintf(": %s of %s", bytesize.Text(l.downloaded), bytesize.Text(max(l.downloaded, l.toDownload)))
		}
		parts = append(parts, text)
	}
	if i := slices.IndexFunc(l.running, func(a *activity) bool { return a.text != "" }); i >= 0 && parts == nil {
		return "| " + strings.ReplaceAll(l.running[i].text, "\n", " ") // such as a wait for a lock or for a remote builder
	}
	return strings.Join(parts, "; ") + lastLine
}

// name is a derivation's path without directory, hash and ending.
func name(derivation string) string {
	_, name, _ := strings.Cut(path.Base(derivation), "-")
	return strings.TrimSuffix(name, ".drv")
}
