package closure

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// nixOutput reads what the host's Nix prints while it fetches.
type nixOutput struct {
	// own is where the address of the deployer's cache begins; empty when there is none.
	own string
	// redactor takes secrets out of everything before this reads it.
	redactor redact.Redactor
	// arrivals receives what happens to each path. stored, if not nil, is called for those that are complete.
	arrivals *arrivals
	stored   func(path string)
	// waits receives what Nix waits for.
	waits func(string)
	// watch, if not nil, sees each line as it comes, and reports whether it is the script's own.
	watch func(line string) bool

	child.Lines
	rest child.Tail // everything else, for errors
}

func (t *transfer) newOutput() *nixOutput {
	o := &nixOutput{arrivals: &t.arrivals, waits: t.job.Progress}
	if t.cache != nil {
		o.stored = t.cache.Arrived
	}
	return o
}

// keptWords is how many bytes of Nix's output are kept for an error.
const keptWords = 64 << 10

// begin prepares it for the output of one command.
func (o *nixOutput) begin() {
	o.Lines = child.Lines{Most: keptWords, Line: o.take}
	o.rest = child.Tail{Limit: keptWords}
}

// end returns the output without the lines that were counted.
func (o *nixOutput) end() string {
	o.Flush()
	return o.rest.Text()
}

// fetchedOnly is the output that realise.sh asks for and no derivation has.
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
		o.arrivals.advance(m[1], queried, o.source(m[2]), now)
	} else if m := copying.FindStringSubmatch(line); m != nil {
		o.arrivals.advance(m[1], fetching, o.source(m[2]), now)
	} else if m := succeeded.FindStringSubmatch(line); m != nil {
		o.arrivals.advance(m[1], stored, "", now)
		if o.stored != nil {
			o.stored(m[1])
		}
	} else if m := writing.FindStringSubmatch(line); m != nil {
		bytes, _ := strconv.ParseInt(m[1], 10, 64) // the pattern allows only what fits
		o.arrivals.wrote(m[2], bytes, now)
	} else if line == "sampled" {
		o.arrivals.endSample(now)
	} else {
		return false
	}
	return true
}

// source names the cache at an address; it is empty for those that the deployer fills.
func (o *nixOutput) source(address string) string {
	if o.own != "" && strings.HasPrefix(address, o.own) || strings.HasPrefix(address, patchCache) {
		return ""
	}
	return cacheName(address)
}

func (o *nixOutput) take(line string) {
	trimmed := strings.TrimSpace(line)
	switch {
	case o.watch != nil && o.watch(trimmed):
	case o.track(trimmed):
	case strings.HasPrefix(trimmed, "waiting for "):
		o.waits("the host's store is " + trimmed)
	case strings.HasPrefix(line, "  /nix/store/"), strings.HasPrefix(line, "these "), strings.HasPrefix(line, "this "),
		strings.HasPrefix(line, "don't know how to build these"), strings.Contains(line, fetchedOnly):
		// These announce what Nix is about to do, and that it has fetched a derivation.
	default:
		_, _ = o.rest.Write([]byte(line))
	}
}
