// Package binarycache serves store paths as one of Nix's binary caches, over HTTP on any
// listener. It knows nothing of hosts: whoever wants them fetched forwards a port to it.
package binarycache

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/nix-community/go-nix/pkg/narinfo/signature"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Cache serves one closure for one copy.
//
// Every URL contains a random token, so only those who were given the token can fetch
// anything. The cache signs its paths with a key made for this one copy, so nobody can serve
// other paths in its place. It looks requests up in a table and never turns them into file
// names, so nothing outside the closure can be fetched.
type Cache struct {
	root   string        // stands before all store paths; empty outside of tests
	token  redact.Secret // part of every URL
	public signature.PublicKey
	files  map[string]http.HandlerFunc // by the path of the URL

	compress    Compression
	own, shared *Compressors // shared may be nil
	gate        gate

	wire  atomic.Int64
	nars  atomic.Int64
	paths atomic.Int64

	server http.Server
}

// Counts is how much a cache has sent so far.
type Counts struct {
	// Paths is the number of paths that were sent whole, NARBytes their unpacked size.
	Paths, NARBytes int64
	// WireBytes is everything written to connections, after compression.
	WireBytes int64
}

// Counts returns the present counts.
func (s *Cache) Counts() Counts {
	return Counts{Paths: s.paths.Load(), NARBytes: s.nars.Load(), WireBytes: s.wire.Load()}
}

// priority puts this cache behind every other: Nix asks the lowest number first, and
// cache.nixos.org has 40.
const priority = 1000

// New makes a cache of paths. Nobody can reach it before [Cache.Serve]. It compresses with a
// compressor of its own or with a shared one; shared may be nil.
func New(paths []narinfo.NarInfo, c Compression, shared *Compressors) (*Cache, error) {
	random := make([]byte, 32)
	_, _ = rand.Read(random) // never fails, see crypto/rand
	// The key's name shows an operator who finds it in a store where the path came from.
	key, public, err := signature.GenerateKeypair("deploy-ssh-"+hex.EncodeToString(random[:8]), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("making a signing key: %w", err)
	}
	s := &Cache{
		token: redact.New(hex.EncodeToString(random[8:])), public: public, compress: c,
		files: make(map[string]http.HandlerFunc, 2*len(paths)+1),
		own:   ownCompressors(), shared: shared,
	}
	s.files[s.fileURL("nix-cache-info")] = text("text/x-nix-cache-info", fmt.Sprintf("StoreDir: /nix/store\nWantMassQuery: 1\nPriority: %d\n", priority))
	for _, p := range paths {
		p.URL, p.Compression = "nar/"+storepath.Hash(p.StorePath)+".nar", "none"
		if c.Level > 0 {
			p.URL, p.Compression = p.URL+".zst", "zstd"
		}
		s.files[s.fileURL(storepath.Hash(p.StorePath)+".narinfo")] = signed(p, key)
		s.files[s.fileURL(p.URL)] = s.nar(p.StorePath, p.NarSize)
	}
	s.server = http.Server{
		Handler: http.HandlerFunc(s.answer),
		// No ReadTimeout: it would also end an answer that takes longer.
		ReadHeaderTimeout: time.Minute,
		IdleTimeout:       5 * time.Minute,
		MaxHeaderBytes:    16 << 10,
	}
	return s, nil
}

func (s *Cache) fileURL(name string) string { return "/" + s.token.Reveal() + "/" + name }

// Token is the path of the cache's URL. Whoever has it can fetch the closure.
func (s *Cache) Token() redact.Secret { return s.token }

// PublicKey is the key that signs what the cache serves, as Nix writes it.
func (s *Cache) PublicKey() string { return s.public.String() }

// Serve answers requests until stop is called. No request outlives stop.
func (s *Cache) Serve(ctx context.Context, listener net.Listener) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.server.BaseContext = func(net.Listener) context.Context { return ctx }
	var serving sync.WaitGroup
	places := make(chan struct{}, mostConnections)
	serving.Go(func() { _ = s.server.Serve(counted{listener, &s.wire, places}) }) // ends at Close
	return func() {
		cancel()
		_ = s.server.Close()
		serving.Wait()
	}
}

func (s *Cache) answer(w http.ResponseWriter, r *http.Request) {
	file := s.files[r.URL.Path]
	if file == nil || r.Method != http.MethodGet && r.Method != http.MethodHead {
		http.NotFound(w, r)
		return
	}
	file(w, r)
}

func text(contentType, content string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", contentType)
		_, _ = w.Write([]byte(content)) // who went away misses nothing
	}
}

// signed describes a path, with a signature by key beside those that it has. It signs on
// request, because hosts ask for few paths of a large closure.
func signed(p narinfo.NarInfo, key signature.SecretKey) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		own, err := key.Sign(rand.Reader, p.Fingerprint())
		if err != nil {
			http.Error(w, fmt.Sprintf("signing %s: %v", p.StorePath, err), http.StatusInternalServerError)
			return
		}
		described := p
		described.Signatures = append(slices.Clone(p.Signatures), own)
		text(described.ContentType(), described.String())(w, r)
	}
}

// nar sends a path of the store. When a path can't be sent whole, the connection breaks, so
// that the receiver notices.
func (s *Cache) nar(storePath string, size uint64) http.HandlerFunc {
	var before atomic.Bool // whether the path was sent whole before
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/x-nix-nar")
		if r.Method == http.MethodHead {
			return
		}
		unpacked := int64(size) // #nosec G115 -- the size of a path in our store
		f, err := s.gate.enter(r.Context(), storePath, unpacked)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		send := s.whole
		if f.isLarge() {
			send = s.stream
		}
		pack := func(w io.Writer) error { return nar.Write(w, s.root+storePath, size) }
		if err := send(r.Context(), tally{w, &s.gate, f}, pack); err != nil {
			s.gate.abandon(f)
			panic(http.ErrAbortHandler)
		}
		s.gate.update(func(w *window) { w.finish(f) })
		if !before.Swap(true) {
			s.nars.Add(unpacked)
			s.paths.Add(1)
		}
	}
}

// tally tells the gate how much of an archive is written.
type tally struct {
	http.ResponseWriter
	gate   *gate
	flight *flight
}

func (t tally) Write(p []byte) (int, error) {
	// Counted first, because the host may confirm the path before the write returns.
	t.gate.update(func(*window) { t.flight.written += int64(len(p)) })
	return t.ResponseWriter.Write(p)
}

// stream compresses a path while it sends it.
func (s *Cache) stream(ctx context.Context, w http.ResponseWriter, pack func(io.Writer) error) error {
	if s.compress.Level == 0 {
		return pack(w)
	}
	p, err := take(ctx, s.own.wide, s.shared.orNone().wide)
	if err != nil {
		return err
	}
	defer p.done()
	return p.stream(w, s.compress.Level, pack)
}

// whole compresses a small path and then sends it.
func (s *Cache) whole(ctx context.Context, w http.ResponseWriter, pack func(io.Writer) error) error {
	p, err := take(ctx, s.own.narrow, s.shared.orNone().narrow)
	if err != nil {
		return err
	}
	packed, err := p.whole(s.compress.Level, pack)
	p.done()
	if err != nil {
		return err
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(packed)))
	_, err = w.Write(packed)
	return err
}

// mostConnections is how many connections may be open at once: as many as [Settings] lets
// Nix open, and some whose end was not noticed yet. Each can hold a compressed path.
const mostConnections = maxConnections + 64

// counted counts the bytes that its connections send and limits their number.
type counted struct {
	net.Listener
	sent   *atomic.Int64
	places chan struct{}
}

// Accept closes a connection for which there is no place. While one waited, ssh would keep up to 2 MB of what the host
// sends over it.
func (l counted) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		select {
		case l.places <- struct{}{}:
			return &countedConn{Conn: c, listener: l}, nil
		default:
			_ = c.Close()
		}
	}
}

type countedConn struct {
	net.Conn
	listener counted
	closed   sync.Once
}

func (c *countedConn) Write(p []byte) (int, error) {
	// Counted first, so that whoever has received the bytes finds them counted.
	c.listener.sent.Add(int64(len(p)))
	n, err := c.Conn.Write(p)
	c.listener.sent.Add(int64(n - len(p)))
	return n, err
}

func (c *countedConn) Close() error {
	c.closed.Do(func() { <-c.listener.places })
	return c.Conn.Close()
}
