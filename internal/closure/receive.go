package closure

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	_ "embed"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/sourcegraph/conc"
	keys "golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed receive.sh
var receiveScript string

// relayPiece is how many bytes the deployer relays at once. The host starts three programs for each piece.
const relayPiece = 512 << 10

// nothingLeft is the first way from a build host. Each further one is for what the host still lacks then.
func (t *transfer) nothingLeft(ctx context.Context) error {
	t.sourceLost = false
	if err := t.look(ctx); err != nil {
		return err
	}
	if t.sent.Missing == 0 { // the first answer
		if err := t.makeRoom(ctx); err != nil {
			return err
		}
		t.left(referencesFirst(t.host.lacks(t.paths)))
		return t.admit()
	}
	return t.unlessDone(whyNot{})
}

// hostCaches is the way from the host's own caches.
func (t *transfer) hostCaches(ctx context.Context) error {
	if t.host.cachesLackAll() {
		return whyNot{}
	}
	t.sent.By = byHostCaches
	t.job.Meter("the host fetches what its own caches have")
	err := runNix(ctx, t.h, t.job, t.fetchScript(binarycache.Settings(t.host.caches, nil, 0)), &nixOutput{waits: t.job.Progress})
	return t.took(ctx, err, whyNot{})
}

// login is the way by a login of the host on the build host.
func (t *transfer) login(ctx context.Context) error {
	switch err := t.host.lacksSignature(t.missing); {
	case err != nil:
		return err
	case t.host.notLinux:
		return errors.New("only a Linux host can get its paths from a build host; build them here or on the host itself")
	case t.sent.Why != "": // the build host allows no login, or an earlier try has decided
		return whyNot{}
	case small(t.missing):
		return whyNot{why: "little was missing"}
	}
	t.sent.By = byBuildHost
	err := t.fetchWithKey(ctx)
	return t.took(ctx, err, whyNot{
		why:  "the host could not fetch them there",
		note: fmt.Sprintf("the host could not fetch from the build host %s, so this machine relays: %v", t.job.From.Name, err),
	})
}

// relay is the last way from a build host, through the deployer.
func (t *transfer) relay(ctx context.Context) error {
	t.sent.By = byRelay
	err := t.job.From.inSession(ctx, func() error { return t.passOn(ctx) })
	if err == nil {
		t.left(nil)
	}
	return err
}

// took finds out what is left after a way that ended with err, and is that way's answer.
func (t *transfer) took(ctx context.Context, err error, not whyNot) error {
	if err == nil {
		t.left(nil)
	} else if errors.As(err, new(*refusal)) {
		err = t.look(ctx)
	}
	if err != nil {
		return err
	}
	return t.unlessDone(not)
}

// look asks the host what it lacks.
func (t *transfer) look(ctx context.Context) error {
	if err := t.ask(ctx); err != nil {
		return err
	}
	if t.host.readOnly != "" { // then the answer names no path
		return errors.New(readOnlyStore(t.host.readOnly))
	}
	slices.Sort(t.host.missing)
	t.left(referencesFirst(t.host.lacks(t.paths)))
	return nil
}

// left sets what is still missing, and credits the last way with what has arrived.
func (t *transfer) left(missing []narinfo.NarInfo) {
	switch arrived := len(t.missing) - len(missing); t.sent.By {
	case byHostCaches:
		t.sent.FromCaches += arrived
	case byBuildHost:
		t.sent.FromBuildHost += arrived
	case byRelay:
		t.sent.FromHere += arrived
		t.sent.NarBytes += narBytes(t.missing) - narBytes(missing)
	}
	t.missing = missing
}

func narBytes(paths []narinfo.NarInfo) (size int64) {
	for _, p := range paths {
		// #nosec G115 -- parsePathInfo limits the sum
		size += int64(p.NarSize)
	}
	return size
}

// packers are the commands that compress on the build host and decompress on the host.
func (t *transfer) packers() (pack, unpack string) {
	switch {
	case t.Compress.Level == 0:
		return "cat", "cat"
	case t.job.From.zstd && t.host.zstd:
		return fmt.Sprintf("zstd -c -T0 -%d", t.Compress.Level), "zstd -dc"
	}
	return "gzip -1", "gzip -dc"
}

// requests has `nix-store --serve` print the archives of paths; in base64.
func requests(paths []narinfo.NarInfo) string {
	return encoded(func(w *bytes.Buffer) {
		numbers(w, serveMagic, serveVersion)
		for _, p := range paths {
			numbers(w, dumpStorePath)
			words(w, p.StorePath)
		}
	})
}

func encoded(write func(*bytes.Buffer)) string {
	var w bytes.Buffer
	write(&w)
	return base64.StdEncoding.EncodeToString(w.Bytes())
}

// fetchWithKey has the host fetch the missing paths from the build host, with a key that can do nothing else.
func (t *transfer) fetchWithKey(ctx context.Context) error {
	b, id := t.job.From, rand.Text()
	if len(b.HostKeys) == 0 {
		return &refusal{"it has no pin, and no public host key in /etc/ssh, or only revoked ones"}
	}
	public, private, err := newKey()
	if err != nil {
		return err
	}
	defer func() { _ = b.cleanUp(ctx, "withdraw", id) }() // End tries again, and reports a failure
	pack, _ := t.packers()
	if _, err := b.ask(ctx, "adding a key", "offer", id, public, requests(t.missing), pack); err != nil {
		return &refusal{err.Error()}
	}
	return t.receive(ctx, t.text(b.Address, len(private)), bytes.NewReader(private), "from "+b.Name)
}

func newKey() (public string, private []byte, err error) {
	bare, secret, err := ed25519.GenerateKey(nil)
	if err != nil {
		return "", nil, err
	}
	key, err := keys.NewPublicKey(bare)
	if err != nil {
		return "", nil, err
	}
	block, err := keys.MarshalPrivateKey(secret, "")
	if err != nil {
		return "", nil, err
	}
	return strings.TrimSpace(string(keys.MarshalAuthorizedKey(key))), pem.EncodeToMemory(block), nil
}

// passOn passes the missing paths from the build host to the host as they come.
func (t *transfer) passOn(ctx context.Context) error {
	b := t.job.From
	pack, _ := t.packers()
	r, w := io.Pipe()
	sending, stop := context.WithCancel(ctx)
	var failed error
	var source conc.WaitGroup
	source.Go(func() {
		out := bufio.NewWriterSize(pieces{w, &t.sent.WireBytes}, relayPiece)
		err := b.Host.Run(sending, remote.Script{Doing: "sending the closure", Text: b.text("send", requests(t.missing), pack), Output: out, Most: -1, Timeout: -1})
		if sending.Err() == nil {
			failed = err
		}
		// If these fail, the host has stopped reading, and says why.
		_ = out.Flush()
		_, _ = io.WriteString(w, "0\n")
		_ = w.Close()
	})
	err := t.receive(ctx, t.text("", 0), r, "relayed from "+b.Name)
	stop()
	_ = r.Close()
	source.Wait()
	if err != nil && failed != nil {
		t.sourceLost = remote.IsLost(failed)
		return b.failure(failed)
	}
	return err
}

// pieces writes each piece behind a line with its size, and counts the bytes.
type pieces struct {
	to    io.Writer
	total *int64
}

func (p pieces) Write(piece []byte) (int, error) {
	if _, err := fmt.Fprintln(p.to, len(piece)); err != nil {
		return 0, err
	}
	n, err := p.to.Write(piece)
	*p.total += int64(n)
	return n, err
}

// text is receive.sh for the missing paths.
func (t *transfer) text(address string, keySize int) string {
	var heads []string
	for _, p := range t.missing {
		heads = append(heads, fmt.Sprint(p.NarSize, " ", encoded(func(w *bytes.Buffer) { announce(w, p) })))
	}
	b := t.job.From
	_, unpack := t.packers()
	inner := ""
	if a := b.Inner.Addr(); a.IsGlobalUnicast() && a.String() != address {
		inner = a.String()
	}
	return shell.Assign(shell.Vars{
		"toplevel": t.job.Toplevel, "roots": t.job.lines(), "missing": strings.Join(t.host.missing, "\n"), "unpack": unpack,
		"greeting": requests(nil), "heads": strings.Join(heads, "\n"),
		"address": address, "port": b.Port, "user": b.User, "host_keys": strings.Join(b.HostKeys, "\n"), "key_size": keySize,
		"inner_address": inner, "inner_port": int(b.Inner.Port()),
	}) + shell.WithoutComments(privateCache+keepFunctions+receiveScript)
}

// receive runs receive.sh. The error is a [*refusal] when the host still lacks something.
func (t *transfer) receive(ctx context.Context, text string, input io.Reader, way string) error {
	passed := &lineCount{show: func(n int) {
		done := t.missing[:min(n, len(t.missing))]
		t.job.Meter(fmt.Sprintf("%s of %s %s, %d of %d paths", bytesize.Text(narBytes(done)), bytesize.Text(narBytes(t.missing)), way, len(done), len(t.missing)))
	}}
	err := t.h.Run(ctx, remote.Script{Doing: "receiving the closure", Text: text, Input: input, Output: passed, Timeout: -1, Attended: true})
	if failed, ok := errors.AsType[*remote.ExitError](err); ok {
		return t.job.refusal(failed.Words)
	}
	return err
}

// lineCount shows how many lines it has got, at most once in each interval.
type lineCount struct {
	show  func(int)
	lines int
	shown time.Time
}

func (c *lineCount) Write(p []byte) (int, error) {
	if c.lines += bytes.Count(p, []byte{'\n'}); time.Since(c.shown) >= interval {
		c.shown = time.Now()
		c.show(c.lines)
	}
	return len(p), nil
}

// ways describes a copy from a build host.
func (s Sent) ways() string {
	var ways []string
	if s.FromCaches > 0 {
		ways = append(ways, fmt.Sprintf("%d from the host's own caches", s.FromCaches))
	}
	if s.FromBuildHost > 0 {
		ways = append(ways, fmt.Sprintf("%d straight from %s", s.FromBuildHost, s.BuildHost))
	}
	if s.FromHere > 0 {
		ways = append(ways, fmt.Sprintf("%d relayed from %s as %s (%s)", s.FromHere, s.BuildHost, bytesize.Text(s.WireBytes), s.Why))
	}
	return fmt.Sprintf("%d paths, %s unpacked: %s", s.Missing, bytesize.Text(s.MissingBytes), strings.Join(ways, ", "))
}
