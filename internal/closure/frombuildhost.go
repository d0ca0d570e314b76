package closure

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"
	keys "golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// fromBuilder sends paths from the build host: by a login of the host there, unless there is a reason for a relay.
func (t *transfer) fromBuilder(ctx context.Context, paths []narinfo.NarInfo) error {
	if t.sent.Why != "" {
		t.credit(paths, byRelay)
		return t.relay(ctx, stream{paths: paths})
	}
	t.credit(paths, byBuildHost)
	return t.fetchWithKey(ctx, stream{paths: paths})
}

// giveUpLogin has the deployer relay the remaining paths.
func (t *transfer) giveUpLogin(why error) {
	t.sent.Why = "the host could not fetch them there"
	t.note(fmt.Sprintf("the host could not fetch from the build host %s, so this machine relays: %v", t.job.From.Name, why))
}

// planFor prepares a stream that has only archives. It returns the script that prints these on the build host, and the
// command that compresses them there.
func (t *transfer) planFor(s *stream) (dump, pack string) {
	var plan strings.Builder
	w := requestWriter{out: &plan, asPlan: true, repair: s.repairs}
	for _, p := range s.paths {
		w.addFromHost(p, func(_, size int64) { w.instruct("pass", size) })
	}
	pack, s.unpack = "gzip -1", "gzip -dc"
	if t.Compress.Level == 0 {
		pack, s.unpack = "cat", "cat"
	} else if t.job.From.zstd && t.host.zstd {
		pack, s.unpack = fmt.Sprintf("zstd -c -T0 -%d", t.Compress.Level), "zstd -dc"
	}
	s.inputs = shell.Vars{"plan": plan.String()}
	return program("dump.sh", shell.Vars{"batches": strings.Join(archiveBatches(s.paths), "\n")}), pack
}

// fetchWithKey has the host fetch a stream from the build host, with a key that can do nothing else.
func (t *transfer) fetchWithKey(ctx context.Context, s stream) error {
	b, id := t.job.From, rand.Text()
	if len(b.HostKeys) == 0 {
		return &refusal{"it has no pin, and no public host key in /etc/ssh, or only revoked ones"}
	}
	public, private, err := newKey()
	if err != nil {
		return err
	}
	defer func() { _ = b.cleanUp(ctx, "withdraw", id) }() // End tries again, and reports a failure
	dump, pack := t.planFor(&s)
	if _, err := b.ask(ctx, "adding a key", "offer", id, public, dump, pack); err != nil {
		return &refusal{err.Error()}
	}
	s.source = b.Name
	maps.Copy(s.inputs, shell.Vars{"address": b.Address, "port": b.Port, "user": b.User, "host_keys": strings.Join(b.HostKeys, "\n"), "key_size": len(private)})
	if inner := b.Inner.Addr(); inner.IsGlobalUnicast() && inner.String() != b.Address {
		s.inputs["inner_address"], s.inputs["inner_port"] = inner.String(), int(b.Inner.Port())
	}
	return t.receive(ctx, s, bytes.NewReader(private))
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

// relay passes a stream from the build host to the host.
func (t *transfer) relay(ctx context.Context, s stream) error {
	b := t.job.From
	dump, pack := t.planFor(&s)
	send := func(ctx context.Context, w io.Writer) error {
		return b.Host.Run(ctx, remote.Script{Doing: "sending the closure", Text: b.text("send", dump, pack), Output: w, Most: -1, Timeout: -1})
	}
	return b.inSession(ctx, func() error {
		failed, err := t.feed(ctx, s, func(ctx context.Context, w io.Writer) error { return whileSending(ctx, b.Name, w, send) })
		if err == nil || failed == nil {
			return err
		}
		if errors.As(failed, new(*stallError)) {
			return fmt.Errorf("the build host %w", failed)
		}
		t.sourceLost = remote.IsLost(failed)
		return b.failure(failed)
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
