// Package closure brings a system's closure into a host's store and proves that it arrived.
package closure

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// DefaultTimeout bounds the copy of one closure.
const DefaultTimeout = 6 * time.Hour

// queriesAtOnce bounds the Nix processes that describe closures. Each needs 10 MB or more, and a run with many hosts would
// otherwise start one for each at the same moment.
const queriesAtOnce = 4

// Engine brings closures to hosts.
//
// The host fetches what its own substituters have, and gets the rest as a compressed stream into its nix-daemon. Over a
// slow link, that has patches against the host's old paths. If the stream fails, `nix copy` does it.
type Engine struct {
	// Runner runs Nix on the deployer.
	Runner child.Runner
	// Options are settings of Nix that the operator gave, each a name and a value.
	Options [][2]string
	// Timeout bounds one copy; 0 means [DefaultTimeout].
	Timeout time.Duration
	// Compress is how to compress what the deployer sends; the zero value is not at all.
	Compress Compression
	// NoSubstitute has the host not use its own substituters.
	NoSubstitute bool
	// Via, if not nil, is a binary cache of the operator's that hosts fetch from. The other ways
	// are for hosts that can't.
	Via *Via
	// NoCheck begins a copy even when the host seems to lack space for it.
	NoCheck bool
	// Delta says when paths travel as patches, which Packer makes. Without a Packer none does.
	Delta  nodemap.Delta
	Packer *delta.Packer
	// Against is the path on the host with whose closure a survey compares; empty means the running system.
	Against string

	asking chan struct{} // has an element for each running [Engine.query]; may be nil
	root   string        // stands before all store paths; empty outside of tests
}

// New makes an engine. Its copies may run side by side.
func New(c Compression) Engine {
	return Engine{Compress: c, asking: make(chan struct{}, queriesAtOnce)}
}

// Host is an open connection to a host, see [ssh.Connection], with what runs scripts over it, see
// [remote.Runner].
type Host interface {
	Builds
	// AwaitLink is Reopen with the patience for an outage of some minutes.
	AwaitLink(context.Context) error
	MakeRoom() bool
	Over(remote.Connection) *remote.Runner
	Attach(ctx context.Context, command string, peer io.ReadWriteCloser) (words string)
	Dir() string
	Compressed(context.Context) (*ssh.Connection, error)
}

// Job is one closure to bring to one host.
type Job struct {
	// Run is the id of the deploy.
	Run string
	// Toplevel is the path whose closure this is: a system, or the derivation of a system that
	// the host builds itself. It is empty if the host has its system and lacks only Needs.
	Toplevel string
	// Needs are what steps need beside the system: more paths to bring with their closures. They are
	// protected from the host's garbage collector until [Release].
	Needs []nodemap.Need
	// Runs is the system that the host runs, whose closure it so has; empty if that isn't known.
	Runs string
	// Derivations is whether the host builds the needs itself.
	Derivations bool
	// BuiltThere says that the closure was built on the host itself, so that nobody has a second copy to repair it from.
	BuiltThere bool
	// Progress receives one line at a time about the copy. It must not be nil.
	Progress func(string)
	// Meter receives how far the copy is, about each second. It must not be nil.
	Meter func(string)
	// From is the build host that has the closure; nil means the deployer.
	From *BuildHost

	inputs []string // more roots: what a build host builds from
}

// roots are the paths that lead to all others of the job, each once.
func (j Job) roots() []string {
	roots := slices.Clone(j.inputs)
	if j.Toplevel != "" {
		roots = append(roots, j.Toplevel)
	}
	for _, need := range j.Needs {
		if j.Derivations && !need.DrvPath.IsZero() {
			roots = append(roots, need.DrvPath.String())
		} else {
			roots = append(roots, need.Path.String())
		}
	}
	return lists.Distinct(roots)
}

// lines are the roots for a script, one a line.
func (j Job) lines() string { return strings.Join(j.roots(), "\n") }

// refusal is the error of a host that still lacks something, from what its Nix has said.
func (j Job) refusal(said string) error {
	return &refusal{cmp.Or(errorLines(said), "the host's store still lacks "+strings.Join(j.roots(), " or ")+" and gives no reason")}
}

// The ways, for [Sent.By].
const (
	byDirect, byVia, byNix             = "direct", "via cache", "nix copy"
	byHostCaches, byBuildHost, byRelay = "host's caches", "build host", "relay"
)

// Sent is the result of a copy.
type Sent struct {
	// By is the last way that was taken: "host's caches", "direct" (from the deployer), "via cache" (the operator's),
	// "nix copy", "build host" or "relay"; empty when no path was missing.
	By string
	// Why is the reason for nix copy or a relay; else empty.
	Why string
	// BuildHost names the build host, if there is one. FromBuildHost paths came straight from there.
	BuildHost     string
	FromBuildHost int
	// Paths is the number of paths in the closure, Missing how many of them the host lacked.
	// FromHere came from the deployer, FromCaches from caches; both are unknown with nix copy.
	Paths, Missing, FromHere, FromCaches int
	// MissingBytes is the unpacked size of the missing paths, NarBytes of those that the deployer
	// sent. WireBytes is what the deployer sent for them over the network.
	MissingBytes, NarBytes, WireBytes int64
	// Patches is nil if the copy did not think of patches. The counts above include them.
	Patches *Patches
	// Tries is how often the copy began.
	Tries int
	// Notes are things that the operator should know about the copy.
	Notes []string
}

// String describes the copy in one line.
func (s Sent) String() string {
	switch {
	case s.Missing == 0:
		return "no path was missing"
	case s.BuildHost != "":
		return s.ways()
	case s.By == byVia:
		return fmt.Sprintf("%s, %s unpacked, fetched by the host from caches", countPaths(s.FromCaches), bytesize.Text(s.MissingBytes))
	case s.By == byNix:
		return fmt.Sprintf("%s, %s unpacked, by %s, because %s", countPaths(s.Missing), bytesize.Text(s.MissingBytes), s.By, s.Why)
	}
	text := fmt.Sprintf("%s, %s unpacked, sent as %s", countPaths(s.FromHere), bytesize.Text(s.NarBytes), bytesize.Text(s.WireBytes))
	if s.FromCaches > 0 {
		text += fmt.Sprintf("; %s from the host's own caches", countPaths(s.FromCaches))
	}
	return text
}

func countPaths(n int) string {
	if n == 1 {
		return "1 path"
	}
	return fmt.Sprintf("%d paths", n)
}
