package closure

import (
	"bytes"
	"context"
	"errors"
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// nixOutput reads what the host's Nix prints while it gets paths.
type nixOutput struct {
	// redactor takes secrets out of everything before this reads it.
	redactor redact.Redactor
	// arrivals receives what happens to each path.
	arrivals *arrivals
	// waits receives what Nix waits for.
	waits func(string)
	// drop, if not nil, sees each line that is not about a path, and reports whether it is useless for an error.
	drop func(line string) bool
	// findStall, if not nil, returns the stall that ends the command, if there is one.
	findStall func() *stallError

	child.Lines
	rest    child.Tail // everything else, for errors
	staging staging    // what the current sample has listed so far
}

func (t *transfer) newOutput() *nixOutput {
	return &nixOutput{arrivals: &t.arrivals, waits: t.job.Progress}
}

// keptWords is how many bytes of Nix's output are kept for an error.
const keptWords = 64 << 10

// runNix runs a script in which the host's Nix gets paths. The host reads the script from standard input, so no command
// line shows its secrets. Its failure is a [*refusal].
func (t *transfer) runNix(ctx context.Context, script remote.Script, o *nixOutput) error {
	o.Lines = child.Lines{Most: keptWords, Line: o.take}
	o.rest = child.Tail{Limit: keptWords}
	redacted := o.redactor.Writer(o)
	script.Output, script.Most, script.Timeout = breakAtNUL{redacted}, -1, -1
	err := t.runWatched(ctx, script, o.findStall)
	_ = redacted.Close() // o accepts everything
	o.Flush()
	if failed, ok := errors.AsType[*remote.ExitError](err); ok {
		return t.job.refusal(o.rest.Text() + "\n" + o.redactor.Text(failed.Words))
	}
	return err
}

// breakAtNUL turns the answers of Nix's daemon into lines; see [answerReader].
type breakAtNUL struct{ to io.Writer }

func (b breakAtNUL) Write(p []byte) (int, error) {
	return b.to.Write(bytes.ReplaceAll(p, []byte{0}, []byte{'\n'}))
}

// fetchedOnly is the output that fetch.sh asks for and no derivation has.
const fetchedOnly = "'deploy-ssh-fetches'"

var (
	querying  = regexp.MustCompile(`^querying info about '([^']*)' on '([^']*)'`)
	copying   = regexp.MustCompile(`^copying path '([^']*)' from '([^']*)'`)
	succeeded = regexp.MustCompile(`^substitution of path '([^']*)' succeeded`)
	writing   = regexp.MustCompile(`^writing (\d{1,18}) (/\S+)$`) // see sample.sh
)

// track passes on what a line says about the paths, and reports whether it was such a line.
func (o *nixOutput) track(line string) bool {
	now := time.Now()
	if m := querying.FindStringSubmatch(line); m != nil {
		o.arrivals.advance(m[1], queried, cacheName(m[2]), now)
	} else if m := copying.FindStringSubmatch(line); m != nil {
		o.arrivals.advance(m[1], fetching, cacheName(m[2]), now)
	} else if m := succeeded.FindStringSubmatch(line); m != nil {
		o.arrivals.advance(m[1], stored, "", now)
	} else if m := writing.FindStringSubmatch(line); m != nil {
		bytes, _ := strconv.ParseInt(m[1], 10, 64) // the pattern allows only what fits
		if strings.HasPrefix(path.Base(m[2]), "tmp-") {
			o.staging.isUsed = true
			o.staging.bytes += bytes
		} else {
			o.arrivals.wrote(m[2], bytes, now)
		}
	} else if line == "hidden" {
		o.staging.isHidden = true
	} else if line == "sampled" {
		o.arrivals.endSample(o.staging, now)
		o.staging = staging{}
	} else {
		return false
	}
	return true
}

func (o *nixOutput) take(line string) {
	trimmed := strings.TrimSpace(line)
	switch {
	case o.track(trimmed):
	case strings.HasPrefix(trimmed, "waiting for "):
		o.waits("the host's store is " + trimmed)
	case o.drop != nil && o.drop(trimmed):
	case strings.HasPrefix(line, "  /nix/store/"), strings.HasPrefix(line, "these "), strings.HasPrefix(line, "this "),
		strings.HasPrefix(line, "don't know how to build these"), strings.Contains(line, fetchedOnly):
		// These announce what Nix is about to do, and that it has fetched a derivation.
	default:
		_, _ = o.rest.Write([]byte(line))
	}
}
