package closure

import (
	"regexp"
	"strings"
	"sync/atomic"

	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// nixOutput reads what the host's Nix prints while it fetches.
type nixOutput struct {
	// own is where the address of the deployer's cache begins; empty when there is none.
	own string
	// redactor takes secrets out of everything before this reads it.
	redactor redact.Redactor
	// caches is how many paths the host has begun to fetch from its own caches.
	caches atomic.Int64
	// waits receives what Nix waits for.
	waits func(string)
	// watch, if not nil, sees each line as it comes, and reports whether it is the script's own.
	watch func(line string) bool

	child.Lines
	rest child.Tail // everything else, for errors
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

var copying = regexp.MustCompile(`^copying path '([^']*)' from '([^']*)'`)

func (o *nixOutput) take(line string) {
	trimmed := strings.TrimSpace(line)
	switch from := copying.FindStringSubmatch(line); {
	case o.watch != nil && o.watch(trimmed):
	case from != nil:
		if (o.own == "" || !strings.HasPrefix(from[2], o.own)) && !strings.HasPrefix(from[2], patchCache) {
			o.caches.Add(1)
		}
	case strings.HasPrefix(trimmed, "waiting for "):
		o.waits("the host's store is " + trimmed)
	case strings.HasPrefix(line, "  /nix/store/"), strings.HasPrefix(line, "these "), strings.HasPrefix(line, "this "),
		strings.HasPrefix(line, "don't know how to build these"), strings.Contains(line, fetchedOnly):
		// These announce what Nix is about to do, and that it has fetched a derivation.
	default:
		_, _ = o.rest.Write([]byte(line))
	}
}
