package closure

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func pathsOf(size uint64, names ...string) (paths []narinfo.NarInfo) {
	for _, name := range names {
		paths = append(paths, narinfo.NarInfo{StorePath: "/nix/store/" + name, NarSize: size})
	}
	return paths
}

func lacking(size uint64, names ...string) *arrivals {
	a := &arrivals{}
	a.lacks(pathsOf(size, names...))
	return a
}

// scriptedHost answers each script with a function.
type scriptedHost struct {
	Host
	run func(context.Context, remote.Script) error
}

func (h scriptedHost) Run(ctx context.Context, s remote.Script) error { return h.run(ctx, s) }
func (scriptedHost) AwaitLink(context.Context) error                  { return nil }
func (scriptedHost) Reopen(context.Context) error                     { return nil }
func TestOnlyAStalledCacheIsLeft(t *testing.T) {
	const (
		fromCache = "copying path '/nix/store/a' from 'https://one'...\n"
		question  = "querying info about '/nix/store/a' on 'https://two'...\n"
	)
	both := []string{"https://u:p@one/?priority=1", "https://two"}
	for _, tt := range []struct {
		name, said, lock string
		place            string // where the path grows, if not under its name
		small            bool
		written, growth  int
		frozen           bool
		lasts            time.Duration
		kept             []string
	}{
		{name: "a slow download", said: fromCache, growth: 1, lasts: time.Hour, kept: both},
		{name: "a pause", said: fromCache, written: 1e6, lasts: 20 * time.Second, kept: both},
		{name: "our connection stands still", said: fromCache, frozen: true, lasts: time.Hour, kept: both},
		{name: "another process has the lock", said: fromCache, lock: "nix", lasts: time.Hour, kept: both},
		{name: "the host syncs a large path", said: fromCache, written: 99e6, lasts: 4 * time.Minute, kept: both},
		{name: "a proxy buffers a large path", said: fromCache, lasts: 4 * time.Minute, kept: both},
		{name: "a slow download in a temporary folder", said: fromCache, place: "tmp-1-2", small: true, growth: 1, lasts: time.Hour, kept: both},
		{name: "only root can see that folder", said: fromCache, place: "hidden", small: true, lasts: time.Hour, kept: both},
		{name: "Nix unpacks in an unknown place", said: fromCache, place: "unknown", small: true, growth: 1, lasts: 4 * time.Minute, kept: both},
		{name: "the first byte never comes", said: fromCache, small: true, lasts: 6 * time.Minute, kept: both[1:]},
		{name: "a stall in a temporary folder", said: fromCache, place: "tmp-1-2", small: true, lasts: time.Minute, kept: both[1:]},
		{name: "a hidden folder explains no unanswered question", said: question, place: "hidden", lasts: time.Minute, kept: both[:1]},
		{name: "a download stalls", said: fromCache, written: 1e6, lasts: time.Minute, kept: both[1:]},
		{name: "it stalls at the end", said: fromCache, written: 99e6, lasts: time.Hour, kept: both[1:]},
		{name: "a question gets no answer", said: question, lasts: time.Minute, kept: both[:1]},
		{name: "Nix never begins", lasts: time.Hour},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &transfer{host: preflight{caches: slices.Clone(both)}, job: Job{Progress: func(string) {}}}
				c.arrivals.lacks(pathsOf(100e6, "a", "b"))
				if tt.small {
					c.arrivals.lacks(pathsOf(1e6, "a", "b"))
				}
				c.h = scriptedHost{run: func(ctx context.Context, s remote.Script) error {
					if !s.Attended {
						fmt.Fprint(s.Output, tt.lock)
						return nil
					}
					fmt.Fprint(s.Output, tt.said)
					for i := 0; i < int(tt.lasts.Seconds()) && ctx.Err() == nil; i++ {
						time.Sleep(time.Second)
						if tt.place == "hidden" {
							fmt.Fprint(s.Output, "hidden\nsampled\n")
						} else if !tt.frozen {
							fmt.Fprintf(s.Output, "writing %d /nix/store/%s\nsampled\n", tt.written+i*tt.growth, cmp.Or(tt.place, "a"))
						}
					}
					return ctx.Err()
				}}
				err := c.fetch(t.Context(), nil, nil, "", c.newOutput())
				if c.leaveStalled(err) {
					err = nil
				}
				if err != nil || !slices.Equal(c.host.caches, tt.kept) {
					t.Errorf("kept %q, want %q; error %v", c.host.caches, tt.kept, err)
				}
			})
		})
	}
}

func TestTemporaryFoldersCountAsProgress(t *testing.T) {
	o := &nixOutput{arrivals: lacking(100, "a", "b", "c")}
	o.take("copying path '/nix/store/a' from 'https://one'...")
	o.take("copying path '/nix/store/b' from 'https://one'...")
	for _, tt := range []struct{ first, second, want int64 }{{10, 20, 30}, {50, 20, 70}, {9000, 20, 200}} {
		o.take(fmt.Sprint("writing ", tt.first, " /nix/store/tmp-1-1"))
		o.take(fmt.Sprint("writing ", tt.second, " /nix/store/tmp-1-2"))
		o.take("sampled")
		if got := o.arrivals.count(time.Now()).bytes; got != tt.want {
			t.Errorf("%+v: counted %d bytes", tt, got)
		}
	}
}

func TestSample(t *testing.T) {
	scripttest.Each(t, "each place where Nix unpacks", func(t *testing.T, h *scripttest.Host) {
		h.Allow("du")
		h.Put(scripttest.Files{"/nix/store/a": "abc", "/nix/store/a.lock": "", "/nix/store/b": "unlocked", "/nix/store/tmp-1-1/x": "abcd"})
		h.Mkdir("/nix/store/tmp-2-1")
		text := program("sample.sh", shell.Vars{"missing": "/nix/store/a /nix/store/b"})
		got := h.Output(text + "\nset -f; chmod 0 /nix/store/tmp-2-1; sample; chmod 700 /nix/store/tmp-2-1")
		// Some versions of du count the folder itself.
		if !regexp.MustCompile(`^hidden\nwriting 3 /nix/store/a\nwriting [1-9]\d* /nix/store/tmp-1-1\nsampled\n$`).MatchString(got) {
			t.Errorf("got %q", got)
		}
	})
}

func TestRetriesLastWhilePathsArrive(t *testing.T) {
	// Each try loses its connection, and + brings a path before that. The try after the last one succeeds.
	for tries, succeeds := range map[string]bool{"--": true, "---": false, "++++++": true, "--+--+--": true, "++---": false} {
		left := pathsOf(1, strings.Fields("a b c d e f g")...)
		c := &transfer{paths: left, lacked: left, job: Job{Progress: func(string) {}}}
		c.h = scriptedHost{run: func(_ context.Context, s remote.Script) error {
			_, err := fmt.Fprint(s.Output, pathLines(left))
			return err
		}}
		err := c.retry(t.Context(), func() error {
			if c.sent.Tries > len(tries) {
				return nil
			}
			if tries[c.sent.Tries-1] == '+' {
				left = left[1:]
			}
			return &remote.Error{Kind: remote.Lost}
		}, nil)
		if (err == nil) != succeeds || c.sent.Tries < len(tries) {
			t.Errorf("%s: error %v after %d tries", tries, err, c.sent.Tries)
		}
	}
}

func TestRetryAnnouncesOnlyTriesThatFollow(t *testing.T) {
	var told []string
	left := pathsOf(1, "a")
	c := &transfer{paths: left, lacked: left, job: Job{Progress: func(line string) { told = append(told, line) }}}
	c.h = scriptedHost{run: func(_ context.Context, s remote.Script) error {
		_, err := fmt.Fprint(s.Output, pathLines(left))
		return err
	}}
	err := c.retry(t.Context(), func() error { return &refusal{"first line\nsecond line"} }, func(error) bool { return true })
	if want := slices.Repeat([]string{"trying again: first line"}, attempts-1); err == nil || !slices.Equal(told, want) {
		t.Errorf("told %q, want %q; error %v", told, want, err)
	}
}
