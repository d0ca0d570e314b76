package closure

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/nix-community/go-nix/pkg/wire"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// A copy goes direct with at most so many paths, of so many bytes unpacked, that make a text of so
// many bytes. bash reads a script from a pipe byte by byte: a quarter of a megabyte takes a tenth of
// a second.
const (
	directPaths  = 64
	directBytes  = 16 << 20
	directLength = 256 << 10
)

// A copy of more than uncheckedBytes ends with the status exitNoRoom if the store has less space than that. A smaller one
// is tried anyway: it may fit into what the disk reserves for root, and bring the fix for a full disk.
const (
	uncheckedBytes = 2 << 20
	exitNoRoom     = 75
)

// asksForDirect reports whether a job may go direct when little is missing.
func (e Engine) asksForDirect(job Job) bool {
	return e.Via == nil && !slices.ContainsFunc(job.roots(), isDerivation)
}

// goesDirect reports whether the missing paths travel in one command: they are few and small, the
// host's own caches have none of them, and the host's store trusts the user.
func (e Engine) goesDirect(job Job, host preflight, missing []narinfo.NarInfo) bool {
	// Without nix the host can't ask its caches.
	return e.asksForDirect(job) && small(missing) && host.untrusted == "" && !host.noNix && host.cachesLackAll()
}

// small reports whether paths are few and small enough for one command.
func small(paths []narinfo.NarInfo) bool {
	return len(paths) <= directPaths && narBytes(paths) <= directBytes
}

// tinyBytes is so little that neither a patch nor a login to a build host pays, however badly it compresses.
const tinyBytes = 2 << 20

func tiny(paths []narinfo.NarInfo) bool { return small(paths) && narBytes(paths) <= tinyBytes }

// direct is the way in one command, which saves the round trips of a cache.
func (t *transfer) direct(ctx context.Context) error {
	if t.directFailed || !t.goesDirect(t.job, t.host, t.missing) {
		return whyNot{}
	}
	return t.inOneCommand(ctx, t.missing)
}

func (t *transfer) inOneCommand(ctx context.Context, paths []narinfo.NarInfo) error {
	sent := &t.sent
	sent.Missing, sent.MissingBytes = len(paths), narBytes(paths)
	giveUp := func(why error) error {
		t.directFailed = true
		sent.By, sent.WireBytes, sent.Tries = "", 0, 0
		return whyNot{note: message.OneCommandFailed + ": " + why.Error()}
	}
	p, err := pack(t.root, t.job.roots(), paths, t.Compress, directLength)
	if errors.Is(err, errTooLong) {
		return whyNot{}
	}
	if err != nil {
		return giveUp(err)
	}
	// Progress can only show what the store waits for: the paths are not counted on their way.
	defer every(ctx, quiet, func(ctx context.Context) { t.reportLock(ctx) })()
	return t.retry(ctx, func() error {
		said := child.Tail{Limit: keptWords}
		// This needs no attendance: everything is there, so the store's locks are held only for a
		// moment. It so runs in the open shell, which saves two round trips.
		err := t.h.Run(ctx, remote.Script{Doing: "sending the closure in one command", Text: directText(t.job, p), Output: &said, Most: -1, Timeout: -1})
		sent.By, sent.WireBytes = byDirect, sent.WireBytes+int64(len(p.text))
		if failed, ok := errors.AsType[*remote.ExitError](err); ok && ctx.Err() == nil {
			if failed.Status == exitNoRoom { // the next way measures the store, and makes room or refuses
				sent.By, sent.WireBytes, sent.Tries = "", 0, 0
				return whyNot{}
			}
			return giveUp(t.job.refusal(said.Text() + "\n" + failed.Words))
		}
		if err == nil {
			t.leftovers = t.leftovers || strings.Contains(said.Text(), "leftovers yes")
			sent.FromHere, sent.NarBytes = sent.Missing, sent.MissingBytes
		}
		return err
	}, nil)
}

// packed are paths for direct.sh.
type packed struct {
	paths  string // one a line
	text   string // in base64
	unpack string // the command that unpacks the decoded text
	room   int64  // how many KiB the store must have free; 0 for no check
}

func directText(job Job, p packed) string {
	return program("direct.sh", shell.Vars{"toplevel": job.Toplevel, "roots": job.lines(), "missing": p.paths, "unpack": p.unpack, "sent": p.text, "room": p.room})
}

var errTooLong = errors.New("the paths don't fit into one command")

// boundedBuffer fails with [errTooLong] instead of growing beyond its limit.
type boundedBuffer struct {
	bytes []byte
	limit int
}

func (b *boundedBuffer) Write(p []byte) (int, error) {
	if len(b.bytes)+len(p) > b.limit {
		return 0, errTooLong
	}
	b.bytes = append(b.bytes, p...)
	return len(p), nil
}

// pack stops with [errTooLong] as soon as the text would be longer than maxLength.
func pack(root string, roots []string, missing []narinfo.NarInfo, c binarycache.Compression, maxLength int) (packed, error) {
	missing = referencesFirst(missing)
	p := packed{unpack: "cat"}
	for _, m := range missing {
		p.paths += m.StorePath + "\n"
	}
	if size := narBytes(missing); size > uncheckedBytes {
		p.room = size >> 10
	}
	// The paths are compressed as they are read, because many hosts may be packed for at once.
	write := func(w io.Writer) error {
		if err := addToStore(w, root, missing); err != nil {
			return err
		}
		return encodeTo(w, func(b *bytes.Buffer) { askFor(b, roots) })
	}
	sent := boundedBuffer{limit: base64.StdEncoding.DecodedLen(maxLength)}
	var err error
	if c.Level == 0 {
		err = write(&sent)
	} else {
		p.unpack = "gzip -dc" // every host has that, but not zstd
		w := gzip.NewWriter(&sent)
		err = errors.Join(write(w), w.Close())
	}
	if err != nil {
		return packed{}, err
	}
	p.text = base64.StdEncoding.EncodeToString(sent.bytes)
	return p, nil
}

// These are numbers of Nix's protocol for ssh:// stores, which `nix-store --serve --write` reads: see
// its serve-protocol.hh. Clients can add paths like this from version 2.5 on.
const (
	serveMagic      = 0x390c9deb
	serveVersion    = 2<<8 | 5
	queryValidPaths = 1
	dumpStorePath   = 3
	addToStoreNar   = 9
)

// addToStore writes paths of the store under root like a client that doesn't wait for answers. Each
// path must come after those that it refers to. The receiver keeps everything that the deployer's
// store knows about a path, and checks its hash. The stream of `nix-store --import` has neither
// signatures nor content addresses, and nobody checks its hashes.
func addToStore(w io.Writer, root string, paths []narinfo.NarInfo) error {
	if err := encodeTo(w, func(b *bytes.Buffer) { numbers(b, serveMagic, serveVersion) }); err != nil {
		return err
	}
	for _, p := range paths {
		if err := encodeTo(w, func(b *bytes.Buffer) { announce(b, p) }); err != nil {
			return err
		}
		var archive bytesize.Counter
		if err := nar.Write(io.MultiWriter(w, &archive), root+p.StorePath, p.NarSize); err != nil {
			return err
		}
		if n := archive.Load(); n != narSize(p) {
			// The receiver would read everything after it wrongly.
			return fmt.Errorf("packing %s: its archive has %d bytes, not %d", p.StorePath, n, p.NarSize)
		}
	}
	return nil
}

// encodeTo passes on what encode writes to a buffer.
func encodeTo(w io.Writer, encode func(*bytes.Buffer)) error {
	var b bytes.Buffer
	encode(&b)
	_, err := b.WriteTo(w)
	return err
}

// announce writes what comes before the archive of a path.
func announce(w *bytes.Buffer, p narinfo.NarInfo) {
	deriver := ""
	if p.Deriver != "" {
		deriver = storepath.Dir + "/" + p.Deriver
	}
	numbers(w, addToStoreNar)
	words(w, p.StorePath, deriver, hex.EncodeToString(p.NarHash.Digest()))
	numbers(w, uint64(len(p.References)))
	for _, reference := range p.References {
		words(w, storepath.Dir+"/"+reference)
	}
	const now, ultimate = 0, 0 // registered on arrival, and not built there
	numbers(w, now, p.NarSize, ultimate, uint64(len(p.Signatures)))
	for _, s := range p.Signatures {
		words(w, s.String())
	}
	words(w, p.CA)
}

// askFor has the store name those of the paths that are valid, behind its other answers.
func askFor(w *bytes.Buffer, paths []string) {
	const lock, substitute = 0, 0
	numbers(w, queryValidPaths, lock, substitute, uint64(len(paths)))
	words(w, paths...)
}

// numbers and words write Nix's wire format. Writing to a buffer can't fail.
func numbers(w *bytes.Buffer, numbers ...uint64) {
	for _, n := range numbers {
		_ = wire.WriteUint64(w, n)
	}
}

func words(w *bytes.Buffer, words ...string) {
	for _, word := range words {
		_ = wire.WriteString(w, word)
	}
}

// referencesFirst orders paths so that each comes after those that it refers to. Otherwise it keeps
// their order.
func referencesFirst(paths []narinfo.NarInfo) []narinfo.NarInfo {
	at := map[string]int{}
	for i, p := range paths {
		at[strings.TrimPrefix(p.StorePath, storepath.Dir+"/")] = i
	}
	var ordered []narinfo.NarInfo
	seen := make([]bool, len(paths))
	var visit func(i int)
	visit = func(i int) {
		if seen[i] {
			return
		}
		seen[i] = true
		for _, reference := range paths[i].References {
			if j, among := at[reference]; among {
				visit(j)
			}
		}
		ordered = append(ordered, paths[i])
	}
	for i := range paths {
		visit(i)
	}
	return ordered
}
