package closure

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"
	keys "golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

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
	if t.cachesUsed || t.host.cachesLackAll() {
		return whyNot{}
	}
	t.sent.By = byHostCaches
	t.job.Meter("the host fetches what its own caches have")
	defer t.meter(ctx, withDetail("from the host's own caches"))()
	err := t.leavingStalled(func() error { return t.fetchFromHostCaches(ctx) })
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
	case tiny(t.missing):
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
	err := t.passOn(ctx, t.streamOf(t.missing))
	if err == nil {
		t.left(nil)
	}
	return err
}

// took finds out what is left after a way that ended with err, and is that way's answer.
func (t *transfer) took(ctx context.Context, err error, not whyNot) error {
	if err == nil {
		t.left(nil)
	} else if errors.As(err, new(*refusal)) || errors.As(err, new(*stallError)) {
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
	s := t.streamOf(t.missing)
	command, input := s.source()
	if _, err := b.ask(ctx, "adding a key", "offer", id, public, input, command, s.pack); err != nil {
		return &refusal{err.Error()}
	}
	s.login = shell.Vars{"address": b.Address, "port": b.Port, "user": b.User, "host_keys": strings.Join(b.HostKeys, "\n"), "key_size": len(private)}
	if inner := b.Inner.Addr(); inner.IsGlobalUnicast() && inner.String() != b.Address {
		s.login["inner_address"], s.login["inner_port"] = inner.String(), int(b.Inner.Port())
	}
	return t.receive(ctx, s, bytes.NewReader(private), "from "+b.Name)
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

// passOn passes a stream from the build host to the host.
func (t *transfer) passOn(ctx context.Context, s stream) error {
	b := t.job.From
	command, input := s.source()
	return b.inSession(ctx, func() error {
		failed, err := t.feed(ctx, s, "relayed from "+b.Name, func(ctx context.Context, w io.Writer) error {
			return b.Host.Run(ctx, remote.Script{Doing: "sending the closure", Text: b.text("send", input, command, s.pack), Output: w, Most: -1, Timeout: -1})
		})
		if err != nil && failed != nil {
			t.sourceLost = remote.IsLost(failed)
			return b.failure(failed)
		}
		return err
	})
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
	return fmt.Sprintf("%s, %s unpacked: %s", countPaths(s.Missing), bytesize.Text(s.MissingBytes), strings.Join(ways, ", "))
}
