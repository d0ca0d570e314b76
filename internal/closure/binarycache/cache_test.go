package binarycache

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/nix-community/go-nix/pkg/narinfo/signature"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
)

// served makes a cache that answers on a port of this machine.
func served(t *testing.T, c Compression) (*Cache, *httptest.Server) {
	t.Helper()
	root, paths := nartest.New(t)
	s, err := New(paths, c, NewCompressors(c))
	if err != nil {
		t.Fatal(err)
	}
	s.root = root
	server := httptest.NewServer(s.server.Handler)
	t.Cleanup(server.Close)
	return s, server
}

func get(t *testing.T, method, address string) (int, []byte) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, address, nil)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, body
}

// Nobody can fetch anything but the closure, and without the token nothing at all.
func TestCacheServesTheClosureAlone(t *testing.T) {
	for _, c := range []Compression{{}, {Level: 1}, {Level: 3}, {Level: 10}, DefaultCompression} {
		t.Run(c.String(), func(t *testing.T) {
			s, server := served(t, c)
			token := s.token.Reveal()
			own := server.URL + "/" + token + "/"
			if status, body := get(t, "GET", own+"nix-cache-info"); status != 200 || !strings.Contains(string(body), "StoreDir: /nix/store\n") {
				t.Errorf("nix-cache-info: %d %s", status, body)
			}
			for _, path := range []string{nartest.Small, nartest.Large} {
				status, body := get(t, "GET", own+storepath.Hash(path)+".narinfo")
				info, err := narinfo.Parse(bytes.NewReader(body))
				if status != 200 || err != nil {
					t.Fatalf("narinfo of %s: %d %v\n%s", path, status, err, body)
				}
				if !signature.VerifyFirst(info.Fingerprint(), info.Signatures, []signature.PublicKey{s.public}) {
					t.Errorf("the narinfo of %s is not signed:\n%s", path, body)
				}
				if status, _ := get(t, "HEAD", own+storepath.Hash(path)+".narinfo"); status != 200 {
					t.Errorf("HEAD of the narinfo: %d", status)
				}
				status, packed := get(t, "GET", own+info.URL)
				nar := packed
				if c.Level > 0 {
					d, err := zstd.NewReader(bytes.NewReader(packed))
					if err != nil {
						t.Fatal(err)
					}
					if nar, err = io.ReadAll(d); err != nil {
						t.Fatal(err)
					}
				}
				if sum := sha256.Sum256(nar); status != 200 || !bytes.Equal(sum[:], info.NarHash.Digest()) {
					t.Errorf("NAR of %s: %d, %d bytes, of another hash", path, status, len(nar))
				}
			}
			if s.paths.Load() != 2 {
				t.Errorf("%d NARs were counted, want 2", s.paths.Load())
			}
			for _, path := range []string{
				"", "/", "/nix-cache-info", "/" + token, own[len(server.URL):],
				"/" + token + "/" + storepath.Hash(nartest.Other) + ".narinfo", "/" + token + "/nar/" + storepath.Hash(nartest.Other) + ".nar.zst",
				"/" + token + "/nar/" + storepath.Hash(nartest.Other) + ".nar",
				"/" + strings.Repeat("0", len(token)) + "/nix-cache-info", "/" + token[:len(token)-1] + "/nix-cache-info",
				"/" + token + "/nar/../../../etc/passwd", "/" + token + "/../" + token + "/nix-cache-info",
				"/" + token + "/nar/" + url.PathEscape("../../..") + nartest.Other + "/secret", "/" + token + "//nix-cache-info", "//" + token + "/nix-cache-info",
				"/%2e%2e/" + token + "/nix-cache-info",
			} {
				if status, body := get(t, "GET", server.URL+path); status != 404 {
					t.Errorf("GET %s: %d %.80s", path, status, body)
				}
			}
			for _, method := range []string{"PUT", "POST", "DELETE"} {
				if status, _ := get(t, method, own+"nix-cache-info"); status != 404 {
					t.Errorf("%s: %d", method, status)
				}
			}
		})
	}
}

// The connection breaks when a path changes or disappears while it is sent.
func TestCacheCutsWhatItCantSend(t *testing.T) {
	s, server := served(t, Compression{Level: 1})
	if err := os.RemoveAll(s.root + nartest.Large + "/a"); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(s.root + nartest.Small); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/dev/null", s.root+nartest.Large+"/a"); err != nil {
		t.Fatal(err)
	}
	answer, err := http.Get(server.URL + "/" + s.token.Reveal() + "/nar/" + storepath.Hash(nartest.Small) + ".nar.zst")
	if err == nil {
		_, err = io.ReadAll(answer.Body)
		answer.Body.Close()
	}
	if err == nil {
		t.Error("a path that is gone was answered in good order")
	}
	if s.paths.Load() != 0 {
		t.Errorf("%d NARs were counted", s.paths.Load())
	}
}

// serve serves a cache on a socket, and returns a client of it.
func serve(t *testing.T, s *Cache, socket string) (client *http.Client, stop func()) {
	t.Helper()
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}}}, s.Serve(t.Context(), listener)
}

// After the copy nobody can fetch anything, and no request goes on.
func TestCacheStops(t *testing.T) {
	root, paths := nartest.New(t)
	s, err := New(paths, Compression{Level: 1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.root = root
	socket := filepath.Join(t.TempDir(), "s")
	client, stop := serve(t, s, socket)
	address := "http://cache/" + s.token.Reveal() + "/nix-cache-info"
	if answer, err := client.Get(address); err != nil || answer.StatusCode != 200 {
		t.Fatalf("%v, %v", answer, err)
	}
	if s.wire.Load() == 0 {
		t.Error("no byte was counted")
	}
	stop()
	if answer, err := client.Get(address); err == nil {
		t.Errorf("after the copy: %s", answer.Status)
	}
	if _, err := os.Stat(socket); err == nil {
		t.Error("the socket is still there")
	}
}

// handsOut is a listener for the connections that a test gives it.
type handsOut chan net.Conn

func (h handsOut) Addr() net.Addr { return nil }
func (h handsOut) Close() error   { close(h); return nil }

func (h handsOut) Accept() (net.Conn, error) {
	if c, ok := <-h; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

// A host that opens connections without end gets a limited number of them. With one byte a minute it keeps none.
func TestCacheTakesSoManyConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := New(nil, Compression{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		listener := make(handsOut)
		defer s.Serve(t.Context(), listener)()
		for range 2 {
			var all []net.Conn
			for range 3000 {
				ours, theirs := net.Pipe()
				listener <- theirs
				all = append(all, ours)
				go func() { _, _ = io.Copy(io.Discard, ours) }()
			}
			for minute, want := range []int{mostConnections, mostConnections, 0} {
				open := 0
				for _, c := range all {
					n, _ := c.Write([]byte("G"))
					open += n
				}
				if open != want {
					t.Errorf("in minute %d, %d connections are open, want %d", minute, open, want)
				}
				time.Sleep(59 * time.Second)
			}
		}
	})
}

// The real Nix accepts nothing from an attacker on the host who has taken over the port, or who knows
// everything that was sent.
func TestNixTakesNothingFromAnAttacker(t *testing.T) {
	tooltest.Need(t, "nix-store")
	before, _ := served(t, Compression{Level: 1}) // an earlier run
	narinfoOf := func(s *Cache, path string) string {
		r := httptest.NewRecorder()
		s.answer(r, httptest.NewRequest("GET", s.fileURL(storepath.Hash(path)+".narinfo"), nil))
		return r.Body.String()
	}
	without := func(text, prefix string) string {
		var kept []string
		for line := range strings.Lines(text) {
			if !strings.HasPrefix(line, prefix) {
				kept = append(kept, line)
			}
		}
		return strings.Join(kept, "")
	}
	for _, tt := range []struct {
		name string
		// answer changes what the host gets for a path of the URL; nil is nobody between.
		answer func(s *Cache, path string, body []byte) []byte
		taken  bool
		words  string
	}{
		{name: "nobody", taken: true},
		{name: "no signature", words: "not signed by any of the keys", answer: func(_ *Cache, path string, body []byte) []byte {
			return []byte(without(string(body), "Sig:"))
		}},
		{name: "another key of the same name", words: "not signed by any of the keys", answer: func(s *Cache, path string, body []byte) []byte {
			info, err := narinfo.Parse(bytes.NewReader(body))
			if err != nil {
				return body
			}
			key, _, _ := signature.GenerateKeypair(s.public.Name, nil)
			forged, _ := key.Sign(rand.Reader, info.Fingerprint())
			info.Signatures = []signature.Signature{forged}
			return []byte(info.String())
		}},
		{name: "an earlier run's narinfo", words: "not signed by any of the keys", answer: func(_ *Cache, path string, body []byte) []byte {
			for _, p := range []string{nartest.Small, nartest.Large} {
				if strings.Contains(path, storepath.Hash(p)+".narinfo") {
					return []byte(narinfoOf(before, p))
				}
			}
			return body
		}},
		{name: "another path's signed narinfo", words: "error:", answer: func(s *Cache, path string, body []byte) []byte {
			if strings.Contains(path, storepath.Hash(nartest.Large)+".narinfo") {
				return []byte(narinfoOf(s, nartest.Small))
			}
			return body
		}},
		{name: "another NAR", words: "error:", answer: func(s *Cache, path string, body []byte) []byte {
			if strings.Contains(path, "/nar/") {
				encoder, _ := zstd.NewWriter(nil)
				var other bytes.Buffer
				_ = nar.Write(&other, s.root+nartest.Other, 0)
				return encoder.EncodeAll(other.Bytes(), nil)
			}
			return body
		}},
		{name: "one bit", words: "error:", answer: func(_ *Cache, path string, body []byte) []byte {
			if strings.Contains(path, "/nar/"+storepath.Hash(nartest.Large)) {
				body = bytes.Clone(body)
				body[len(body)/2] ^= 1
			}
			return body
		}},
		{name: "cut short", words: "error:", answer: func(_ *Cache, path string, body []byte) []byte {
			if strings.Contains(path, "/nar/"+storepath.Hash(nartest.Large)) {
				return body[:len(body)/2]
			}
			return body
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, server := served(t, Compression{Level: 1})
			between := server
			if tt.answer != nil {
				target, _ := url.Parse(server.URL)
				proxy := httputil.NewSingleHostReverseProxy(target)
				proxy.ModifyResponse = func(r *http.Response) error {
					body, err := io.ReadAll(r.Body)
					if err != nil || r.StatusCode != 200 {
						return err
					}
					body = tt.answer(s, r.Request.URL.Path, body)
					r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
					r.Header.Set("Content-Length", fmt.Sprint(len(body)))
					return nil
				}
				between = httptest.NewServer(proxy)
				defer between.Close()
			}
			port := between.Listener.Addr().(*net.TCPAddr).Port
			host := t.TempDir()
			t.Cleanup(func() { _ = exec.Command("chmod", "-R", "u+w", host).Run() })
			nix := func(args ...string) (string, error) {
				cmd := exec.CommandContext(t.Context(), "nix-store", args...)
				cmd.Env = append(os.Environ(), "NIX_REMOTE=local?root="+host, "HOME="+host, "XDG_CACHE_HOME="+host+"/cache",
					"NIX_CONFIG="+Settings([]string{fmt.Sprintf("http://127.0.0.1:%d/%s", port, s.Token().Reveal())}, []string{s.PublicKey()}, Capacity{}.ForDeployer(0))+"\nbuild-users-group =\ndownload-attempts = 1")
				out, err := cmd.CombinedOutput()
				return string(out), err
			}
			said, err := nix("--realise", "--quiet", nartest.Large, nartest.Small)
			if (err == nil) != tt.taken || !strings.Contains(said, tt.words) {
				t.Errorf("%v, taken should be %v, with the word %q:\n%s", err, tt.taken, tt.words, said)
			}
			if _, err := nix("--check-validity", nartest.Large); (err == nil) != tt.taken {
				t.Errorf("valid: %v, want %v", err == nil, tt.taken)
			}
		})
	}
}
