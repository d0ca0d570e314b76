package closure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

func TestParseCacheURL(t *testing.T) {
	for _, tt := range []struct{ in, shown, read, err string }{
		{in: "https://cache.example.org", shown: "https://cache.example.org", read: "https://cache.example.org"},
		{in: "https://cache.example.org:8443/a%20b/?priority=30&compression=zstd", shown: "https://cache.example.org:8443/a%20b/", read: "https://cache.example.org:8443/a%20b/?priority=30"},
		{in: "https://user:p%40ss@cache.example.org/x", shown: "https://cache.example.org/x", read: "https://user:p%40ss@cache.example.org/x"},
		{in: "s3://bucket?region=eu-west-1&profile=ci&secret-key=/etc/key&endpoint=s3.example.org", shown: "s3://bucket", read: "s3://bucket?region=eu-west-1&endpoint=s3.example.org"},
		{in: "file:///srv/cache?secret-key=/k", shown: "file:///srv/cache", read: "file:///srv/cache"},
		{in: "", err: "begins with http://"},
		{in: "cache.example.org", err: "begins with http://"},
		{in: "/srv/cache", err: "begins with http://"},
		{in: "ssh-ng://root@cache", err: "begins with http://"},
		{in: "file://srv/cache", err: "file:///PATH"},
		{in: "https:///x", err: "expected a host"},
		{in: "https://u:secret@c x", err: `' '; write it as %20`},
		{in: "https://u:sec#ret@c", err: `'#'; write it as %23`},
		{in: "https://u:sec'ret@c", err: `'\''; write it as %27`},
		{in: "https://u:secret/z@c", err: "%2F"},
		{in: "https://u:7?secret@c", err: "%3F"},
		{in: "file:///srv/me@home", shown: "file:///srv/me@home", read: "file:///srv/me@home"},
		{in: "https://u:secret@c:port/", err: "it is not a URL"},
		{in: "https://c\nstore = x", err: "%0A"},
	} {
		u, err := ParseCacheURL(tt.in)
		if tt.err != "" {
			if err == nil || !strings.Contains(err.Error(), tt.err) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%q: error %v, want %q and no secret", tt.in, err, tt.err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%q: %v", tt.in, err)
			continue
		}
		if u.String() != tt.shown || u.forReaders().text.Reveal() != tt.read {
			t.Errorf("%q: shown as %q, read at %q; want %q, %q", tt.in, u, u.forReaders().text.Reveal(), tt.shown, tt.read)
		}
	}
}

func FuzzParseCacheURL(f *testing.F) {
	for _, seed := range []string{"https://a:b@c/?t=x&priority=3", "s3://b?profile=p", "file:///x", "https://t@h", "http://[::1]:80"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		u, err := ParseCacheURL(text)
		if err != nil {
			return
		}
		for _, lines := range []string{u.pushConfig(Compression{}), fetchSettings([]string{u.forReaders().text.Reveal()}, nil, downloadLimits{})} {
			for line := range strings.Lines(lines) {
				if name, _, ok := strings.Cut(line, " ="); !ok || strings.ContainsAny(name, " '\"#") {
					t.Errorf("%q makes the setting %q", text, line)
				}
			}
			if strings.ContainsAny(lines, "'#") {
				t.Errorf("%q can end its quotes or its line:\n%s", text, lines)
			}
		}
	})
}

func TestRedact(t *testing.T) {
	for _, tt := range []struct{ url, text, want string }{
		{"https://c/x", "https://c/x/nix-cache-info", "https://c/x/nix-cache-info"},
		{"https://u:hunter2@c/x", "unable to download 'https://u:hunter2@c/x/a.narinfo': hunter2", "unable to download 'https://xxxxx@c/x/a.narinfo': xxxxx"},
		{"https://bearer9@c/x", "'https://bearer9@c/x'", "'https://xxxxx@c/x'"},
		{"https://u:p%40ss@c", "p@ss and p%40ss", "xxxxx and xxxxx"},
		{"https://c?sig=a%2Fbc&priority=30", "sig=a%2Fbc or a/bc, priority=30", "sig=xxxxx or xxxxx, priority=30"},
		{"s3://b?profile=ci&region=eu", "s3://b?profile=ci&region=eu", "s3://b?profile=ci&region=eu"},
	} {
		u, err := ParseCacheURL(tt.url)
		if err != nil {
			t.Fatal(err)
		}
		if got := redact.NewRedactor(u.secrets()...).Text(tt.text); got != tt.want {
			t.Errorf("%s: %q became %q, want %q", tt.url, tt.text, got, tt.want)
		}
	}
}

// pusher takes the place of Nix on the deployer.
type pusher struct {
	mu    sync.Mutex
	calls []child.Command
	said  string // on standard error
	err   error
	at    atomic.Int32 // how many push at this moment
}

func (p *pusher) Run(_ context.Context, c child.Command) (child.Result, error) {
	if !slices.Contains([]string{"nix", "attic"}, c.Name) || !slices.Contains(c.Args, "copy") && !slices.Contains(c.Args, "push") {
		panic(fmt.Sprintf("the deployer in memory does not know this command: %s %q", c.Name, c.Args))
	}
	if p.at.Add(1) > 1 {
		panic("two pushes at once")
	}
	defer p.at.Add(-1)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls = append(p.calls, c)
	_, _ = c.Stderr.Write([]byte(p.said))
	return child.Result{}, p.err
}

func via(t *testing.T, to string) *Via {
	t.Helper()
	u, err := ParseCacheURL(to)
	if err != nil {
		t.Fatal(err)
	}
	return (&Via{To: u, NixConfig: "cores = 2"}).Ready()
}

func TestPushOnce(t *testing.T) {
	run := &pusher{said: "copying 3 paths...\ncopying path '/nix/store/a' to 'https://c'...\ncopying pa"}
	e := Engine{Runner: run, Options: [][2]string{{"netrc-file", "/n"}}, Compress: Compression{Level: 3}, Via: via(t, "https://u:hunter2@c/x?secret-key=/k")}
	var told []string
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, toplevel := range []string{nartest.Small, nartest.Large, nartest.Small, nartest.Small} {
		all.Go(func() {
			err := e.push(t.Context(), Job{Toplevel: toplevel, Meter: func(text string) {
				mu.Lock()
				defer mu.Unlock()
				told = append(told, text)
			}})
			if err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if len(run.calls) != 2 {
		t.Fatalf("%d pushes of 2 closures", len(run.calls))
	}
	for _, c := range run.calls {
		args := strings.Join(c.Args, " ")
		if strings.Contains(args, "hunter2") || !strings.Contains(args, "--option netrc-file /n copy --from auto /nix/store/") {
			t.Errorf("arguments %s", args)
		}
		want := []string{"NIX_CONFIG=cores = 2\nstore = https://u:hunter2@c/x?secret-key=/k&compression=zstd\nnarinfo-cache-positive-ttl = 0\nnarinfo-cache-negative-ttl = 0\nconnect-timeout = 15\ndownload-attempts = 3"}
		if diff := cmp.Diff(want, c.Env); diff != "" {
			t.Error(diff)
		}
	}
	if text := strings.Join(told, "\n"); !strings.Contains(text, "1 of 3 paths pushed to https://c/x") || strings.Contains(text, "hunter2") {
		t.Errorf("told %s", text)
	}
}

// After a failed push the run tries no other, because each host would wait for a cache that doesn't
// answer. An interrupted push says nothing about the cache.
func TestPushFails(t *testing.T) {
	run := &pusher{err: &child.Error{Subject: "pushing to https://c/x", ExitCode: 1, Stderr: "warning: x\nerror: 'https://u:hunter2@c/x/nix-cache-info': HTTP error 401"}}
	e := Engine{Runner: run, Via: via(t, "https://u:hunter2@c/x")}
	job := Job{Toplevel: nartest.Small, Progress: func(string) {}, Meter: func(string) {}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := e.push(ctx, job); !errors.Is(err, context.Canceled) {
		t.Errorf("interrupted: %v", err)
	}
	run.calls = nil
	for range 2 {
		err := e.push(t.Context(), job)
		if err == nil || err.Error() != "pushing to https://c/x: error: 'https://xxxxx@c/x/nix-cache-info': HTTP error 401" {
			t.Errorf("error %v", err)
		}
	}
	if len(run.calls) != 1 {
		t.Errorf("%d pushes, want 1", len(run.calls))
	}
}

func TestPushTakesAllTheTime(t *testing.T) {
	run := &pusher{}
	e := Engine{Runner: run, Via: via(t, "https://c/x")}
	job := Job{Toplevel: nartest.Small, Progress: func(string) {}, Meter: func(string) {}}
	late, cancel := context.WithTimeoutCause(t.Context(), 0, errors.New("not done within 1h"))
	defer cancel()
	const want = "pushing to https://c/x: not done within 1h"
	for _, err := range []error{e.pushPath(late, job.Toplevel, job.Meter), e.push(t.Context(), job)} {
		if err == nil || err.Error() != want || len(run.calls) != 1 {
			t.Errorf("%v after %d pushes, want %q after one", err, len(run.calls), want)
		}
	}
}

func TestPushOfAnotherNodeLeavesTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := Engine{Runner: &pusher{}, Via: via(t, "https://c/x")}
		e.Via.turn <- struct{}{}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := e.push(ctx, Job{Toplevel: nartest.Small}); err == nil || ctx.Err() != nil {
			t.Errorf("%v; the copy's own time: %v", err, ctx.Err())
		}
	})
}

func TestPushByCommand(t *testing.T) {
	run := &pusher{}
	e := Engine{Runner: run, Via: via(t, "https://c")}
	e.Via.Push = []string{"attic", "push", "prod"}
	if err := e.push(t.Context(), Job{Toplevel: nartest.Small, Progress: func(string) {}, Meter: func(string) {}}); err != nil {
		t.Fatal(err)
	}
	c := run.calls[0]
	if c.Name != "attic" || strings.Join(c.Args, " ") != "push prod "+nartest.Small || c.Env != nil || len(e.Via.Push) != 3 {
		t.Errorf("ran %+v", c)
	}
}

// fetcher is a host that gives one answer after the other.
type fetcher struct {
	Host
	scripts []string
	answers []error
	reopens int
}

func (f *fetcher) Run(_ context.Context, s remote.Script) error {
	if s.Doing == "asking the host what has arrived" {
		return errors.New("no answer")
	}
	f.scripts = append(f.scripts, s.Text)
	return f.answers[len(f.scripts)-1]
}

func (f *fetcher) AwaitLink(ctx context.Context) error { return f.Reopen(ctx) }

func (f *fetcher) Reopen(context.Context) error { f.reopens++; return nil }

// takeOnly takes one way. Without done and without an error, the next way would follow.
func takeOnly(t *testing.T, c *transfer, only way) (sent Sent, done bool, err error) {
	next := false
	err = c.take(t.Context(), only, func(context.Context) error { next = true; return nil })
	return c.sent, err == nil && !next, err
}

// A copy never passes for done because its ways have run out.
func TestNoWayLeft(t *testing.T) {
	if c := (&transfer{}); c.take(t.Context(), c.unasked, c.via) == nil {
		t.Error("done")
	}
}

func TestVia(t *testing.T) {
	lost := &remote.Error{Kind: remote.Lost, Words: "cut"}
	for _, tt := range []struct {
		name    string
		push    error
		answers []error
		done    bool
		err     string
		notes   string
		reopens int
	}{
		{name: "fetched", answers: []error{nil}, done: true},
		{name: "the push fails", push: &child.Error{Subject: "pushing to https://c/x", Stderr: "error: no", ExitCode: 1}, notes: "https://c/x could not be used: pushing to https://c/x: error: no; sending from this machine instead"},
		{name: "not fetched", answers: []error{&remote.ExitError{Words: "error: hunter2 is wrong"}}, notes: "https://c/x could not be used: error: xxxxx is wrong; sending from this machine instead"},
		{name: "the line is lost once", answers: []error{lost, nil}, done: true, reopens: 1},
		{name: "the line is lost for good", answers: []error{lost, lost, lost}, err: "cut", reopens: 3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e := Engine{Runner: &pusher{err: tt.push}, Via: via(t, "https://u:hunter2@c/x")}
			e.Via.Keys = []string{"k-1:AAAA"}
			h, both := &fetcher{answers: tt.answers}, pathsOf(1, "a", "b")
			host := preflight{missing: []string{nartest.Small, nartest.Large}, caches: []string{"https://own"}}
			c := &transfer{Engine: e, h: h, host: host, paths: both, lacked: both, sent: Sent{Missing: 2}, job: Job{Toplevel: nartest.Large, Meter: func(string) {}, Progress: func(text string) {
				if strings.Contains(text, "hunter2") {
					t.Errorf("told %q", text)
				}
			}}}
			sent, done, err := takeOnly(t, c, c.via)
			if done != tt.done || (err != nil) != (tt.err != "") || err != nil && !strings.Contains(err.Error(), tt.err) {
				t.Errorf("done %t, error %v", done, err)
			}
			if got := strings.Join(sent.Notes, "\n"); got != tt.notes {
				t.Errorf("notes %q, want %q", got, tt.notes)
			}
			if done && (sent.By != byVia || sent.FromCaches != 2) || h.reopens != tt.reopens {
				t.Errorf("sent %+v, opened again %d times", sent, h.reopens)
			}
			for _, script := range h.scripts {
				if !strings.Contains(script, "substituters = https://own https://u:hunter2@c/x\nextra-trusted-public-keys = k-1:AAAA\n") {
					t.Errorf("the host is told\n%s", script)
				}
			}
		})
	}
}

// From an untrusted user the host's store accepts only a few settings.
func TestViaForAnUntrustedUser(t *testing.T) {
	v := via(t, "https://c")
	v.Keys = []string{"k-1:AAAA"}
	if got, want := v.config(preflight{untrusted: "joe", caches: []string{"https://own"}}, downloadLimits{}), "substituters = https://own https://c\nconnect-timeout = 15"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHostsGetNoPushPassword(t *testing.T) {
	parsed := func(text string) CacheURL {
		u, err := ParseCacheURL(text)
		if err != nil {
			t.Fatal(err)
		}
		return u
	}
	login := parsed("https://ci:hunter2@c")
	for i, tt := range []struct {
		via    Via
		shares bool
	}{
		{Via{To: login}, true},
		{Via{To: parsed("https://c?token=hunter2")}, true},
		{Via{To: parsed("s3://c?secret-key=/etc/key&profile=ci&addressing-style=path")}, false},
		{Via{To: login, From: parsed("https://c")}, false},
		{Via{To: login, Push: []string{"attic", "push"}}, false}, // the address is only for hosts then
	} {
		if got := tt.via.SharesPushPassword(); got != tt.shares {
			t.Errorf("case %d: %v", i, got)
		}
	}
}
