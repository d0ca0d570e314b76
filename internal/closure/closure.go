// Package closure brings a system's closure into a host's store and proves that it arrived.
package closure

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// DefaultTimeout bounds the copy of one closure.
const DefaultTimeout = 6 * time.Hour

// attempts is how often a copy is tried. Each try sends only what is still missing.
const attempts = 3

// Engine brings closures to hosts.
//
// The host itself fetches what it lacks: from its own substituters and, for paths that these don't
// have, from a binary cache that the deployer serves over the open connection. A few small paths
// that no substituter has travel in one command instead. Where neither works, `nix copy` does it.
// Over a slow link, patches against the host's old paths go first.
type Engine struct {
	// Runner runs Nix on the deployer.
	Runner child.Runner
	// Options are settings of Nix that the operator gave, each a name and a value.
	Options [][2]string
	// Timeout bounds one copy; 0 means [DefaultTimeout].
	Timeout time.Duration
	// Compress is how to compress what the deployer sends; the zero value is not at all.
	Compress binarycache.Compression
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

	shared *binarycache.Compressors // for all copies; may be nil
	root   string                   // stands before all store paths; empty outside of tests
}

// New makes an engine. Its copies may run side by side, and share compressors then.
func New(c binarycache.Compression) Engine {
	return Engine{Compress: c, shared: binarycache.NewCompressors(c)}
}

// Host is an open connection to a host, see [ssh.Connection], with what runs scripts over it, see
// [remote.Runner].
type Host interface {
	Run(context.Context, remote.Script) error
	Reopen(context.Context) error
	MakeRoom() bool
	Over(remote.Connection) *remote.Runner
	Attach(ctx context.Context, command string, peer io.ReadWriteCloser) (words string)
	Forward(ctx context.Context, socket string) (port int, end func(), err error)
	Dir() string
	User() string
	Compressed(context.Context) (*ssh.Connection, error)
}

// Job is one closure to bring to one host.
type Job struct {
	// Toplevel is the path whose closure this is: a system, or the derivation of a system that
	// the host builds itself. It is empty if the host has its system and lacks only Needs.
	Toplevel string
	// Needs are what steps need beside the system: more paths to bring with their closures. They are
	// protected from the host's garbage collector for longer than a deploy takes.
	Needs []nodemap.Need
	// Runs is the system that the host runs, whose closure it so has; empty if that isn't known.
	Runs string
	// Derivations is whether the host builds the needs itself.
	Derivations bool
	// Boots is whether the host will boot this system, so that /boot needs room for its kernel.
	Boots bool
	// Progress receives one line at a time about the copy. It must not be nil.
	Progress func(string)
	// Meter receives how far the copy is, about each second. It must not be nil.
	Meter func(string)
	// From is the build host that has the closure; nil means the deployer.
	From *BuildHost

	inputs []string // more roots: what a build host builds from
}

// roots are the paths that lead to all others of the job.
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
	return roots
}

// lines are the roots for a script, one a line.
func (j Job) lines() string { return strings.Join(j.roots(), "\n") }

// lacking is the error of a host that doesn't say why it still lacks something.
func (j Job) lacking() string {
	return "the host's store still lacks " + strings.Join(j.roots(), " or ") + " and gives no reason"
}

// Sent is the result of a copy.
type Sent struct {
	// By is how the paths travelled: "cache", "direct" (in one command), "via cache" (the
	// operator's) or "nix copy"; empty when none was missing. With a build host it is the last way that
	// was taken: "host's caches", "build host" or "relay".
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

// lacks counts what the host lacks.
func (s *Sent) lacks(paths []narinfo.NarInfo) {
	s.Missing, s.MissingBytes = len(paths), narBytes(paths)
}

// String describes the copy in one line.
func (s Sent) String() string {
	switch {
	case s.Missing == 0:
		return "no path was missing"
	case s.BuildHost != "":
		return s.ways()
	case s.By == byVia:
		return fmt.Sprintf("%d paths, %s unpacked, fetched by the host from caches", s.FromCaches, bytesize.Text(s.MissingBytes))
	case s.By == byNix:
		return fmt.Sprintf("%d paths, %s unpacked, by %s, because %s", s.Missing, bytesize.Text(s.MissingBytes), s.By, s.Why)
	}
	text := fmt.Sprintf("%d paths, %s unpacked, sent as %s", s.FromHere, bytesize.Text(s.NarBytes), bytesize.Text(s.WireBytes))
	if s.FromCaches > 0 {
		text += fmt.Sprintf("; %d paths from the host's own caches", s.FromCaches)
	}
	return text
}

const (
	byCache = "cache"
	byNix   = "nix copy"
)

// Copy brings a closure to a host and proves that it is there. The error is an [*remote.Error] when the
// connection was lost for good.
func (e Engine) Copy(ctx context.Context, h Host, job Job) (Sent, error) {
	timeout := e.Timeout
	if timeout == 0 {
		timeout = DefaultTimeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("not done within %v", timeout))
	defer cancel()

	if job.From != nil {
		return e.copyFrom(ctx, h, job)
	}
	paths, others, err := e.closures(ctx, job)
	if err != nil {
		return Sent{}, err
	}
	var files []bootFile
	if job.Boots && job.Toplevel != "" {
		files = bootFiles(job.Toplevel)
	}
	sent := Sent{Paths: len(paths)}
	unasked := e.goesUnasked(job, others, files)
	if unasked {
		sent.lacks(others)
		if done, err := e.direct(ctx, h, job, nil, others, &sent); done || err != nil {
			return sent, err
		}
	}
	c, err := binarycache.New(paths, e.Compress, e.shared)
	if err != nil {
		return Sent{}, err
	}
	link := e.watchLink(ctx, h, others)
	defer link.stop()
	// The host opens the port while it finds out what it lacks, which saves a round trip.
	opened := make(chan *tunnel, 1)
	go func() { opened <- openTunnel(ctx, h, c) }()
	host, err := e.ask(ctx, h, job, paths, files)
	t := <-opened
	defer t.close()
	if errors.Is(err, remote.ErrRefused) { // the measurement may have the only session that the host allows
		link.early.Wait()
		host, err = e.ask(ctx, h, job, paths, files)
	}
	for try := 1; err != nil; try++ {
		link.stop() // it must not begin over the new connection
		if err = again(ctx, h, job, t, err, try); err != nil {
			return Sent{}, err
		}
		host, err = e.ask(ctx, h, job, paths, files)
	}
	missing := host.lacks(paths)
	sent.lacks(missing)
	if !e.thinksOfPatches(missing) || host.untrusted != "" || host.noNix || t.refused != nil {
		link.stop() // nobody will wait for it, and it takes a session
	}
	if err := e.admit(host, files, &sent); err != nil {
		return sent, err
	}
	if sent.Missing == 0 {
		return sent, nil
	}
	if e.Via != nil {
		if done, err := e.via(ctx, h, job, t, host, &sent); done || err != nil {
			return sent, err
		}
	}
	if !unasked && e.goesDirect(job, host, missing) {
		if done, err := e.direct(ctx, h, job, t, missing, &sent); done || err != nil {
			return sent, err
		}
	}
	if err := host.lacksSignature(missing); err != nil {
		return sent, err
	}
	switch {
	case host.untrusted != "":
		sent.Why = "the host's store does not trust the user " + host.untrusted
	case host.noNix:
		sent.Why = "the host has no nix command"
	default:
		patches := e.newPatcher(ctx, h, job, host, paths, link)
		fallback, err := e.serve(ctx, h, job, c, t, host, patches, &sent)
		patches.stop()
		patches.report(&sent)
		if fallback == "" {
			return sent, err
		}
		sent.Why = fallback
	}
	sent.By = byNix
	job.Progress("copying with nix copy, because " + sent.Why)
	for sent.Tries = 1; ; sent.Tries++ {
		err := e.nixCopy(ctx, h, job, host.untrusted == "")
		if err == nil {
			return sent, nil
		}
		if err = again(ctx, h, job, nil, err, sent.Tries); err != nil {
			return sent, err
		}
	}
}

// admit says why a host can't take what it lacks, and notes its dead substituters.
func (e Engine) admit(host preflight, files []bootFile, sent *Sent) error {
	for _, cache := range host.dead {
		sent.Notes = append(sent.Notes, "the host did not use a substituter that does not answer: "+cache)
	}
	if host.readOnly != "" {
		return errors.New(readOnlyStore(host.readOnly))
	}
	if err := host.tooSmall(sent.MissingBytes, files); err != nil && !e.NoCheck {
		return err
	}
	return nil
}

// again prepares another try after a lost connection: it connects again and, unless the tunnel is
// nil, asks for a new port. The error is why there is no other try: err has another reason, the
// host can't be reached, or there were too many tries.
func again(ctx context.Context, h Host, job Job, t *tunnel, err error, try int) error {
	if !remote.IsLost(err) || ctx.Err() != nil || try >= attempts {
		return err
	}
	job.Progress("trying again: " + err.Error())
	if failed := h.Reopen(ctx); failed != nil {
		return fmt.Errorf("%w; connecting again: %w", err, failed)
	}
	if t != nil {
		t.forward(ctx, h)
	}
	return nil
}

// signedBy reports whether a path has a signature by one of the named keys, or needs none because
// its name proves its content.
func signedBy(p narinfo.NarInfo, keys []string) bool {
	for _, s := range p.Signatures {
		if slices.Contains(keys, s.Name) {
			return true
		}
	}
	return p.CA != ""
}

// serve has the host fetch what it lacks, from the deployer's cache and from its own ones. fallback,
// if not empty, is why the host can't.
func (e Engine) serve(ctx context.Context, h Host, job Job, c *binarycache.Cache, t *tunnel, host preflight, patches *patcher, sent *Sent) (fallback string, err error) {
	output := &nixOutput{redactor: redact.NewRedactor(c.Token()), waits: job.Progress}
	asking, done := context.WithCancel(ctx)
	meter := newMeter(func() counts { return count(c, output, patches) }, *sent, func() string { return lockHolder(asking, h) }, job)
	defer meter.stop()
	defer done()
	for sent.Tries = 1; ; sent.Tries++ {
		var lost *remote.Error
		switch {
		case t.refused == nil:
			if err = e.realise(ctx, h, job, c, t, host, patches, output); errors.Is(err, errForeignPort) {
				return err.Error(), nil
			}
		case sent.Tries == 1 && !errors.As(t.refused, &lost):
			return t.refused.Error(), nil
		default:
			err = t.refused
		}
		sent.By = byCache
		served := c.Counts()
		sent.FromHere, sent.NarBytes, sent.WireBytes = int(served.Paths)+patches.Paths, served.NARBytes+patches.NarBytes, served.WireBytes+patches.wire.Load()
		if err == nil {
			sent.FromCaches = max(0, sent.Missing-sent.FromHere)
			return "", nil
		}
		if !remote.IsLost(err) && ctx.Err() == nil && sent.Tries < attempts {
			job.Progress("trying again: " + err.Error())
			continue
		}
		if err = again(ctx, h, job, t, err, sent.Tries); err != nil {
			return "", err
		}
	}
}
