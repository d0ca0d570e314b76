package closure

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

func TestSlowCache(t *testing.T) {
	waitIn := regexp.MustCompile(`cache_wait='?(\d+)`)
	for _, tt := range []struct {
		name  string
		size  uint64
		delay int
		waits []int // of two questions
		used  bool
	}{
		{"quick", 20e6, 0, []int{4, 4}, true},
		{"slow", 20e6, 5, []int{4, 15, 4, 15}, true},
		{"dead", 20e6, 999, []int{4, 15, 4}, false},
		{"dead, and little to fetch", 1e6, 999, []int{4, 4}, false},
	} {
		var waits []int
		h := scriptedHost{run: func(_ context.Context, s remote.Script) error {
			wait, err := strconv.Atoi(waitIn.FindStringSubmatch(s.Text)[1])
			waits = append(waits, wait)
			state := "cache"
			if tt.delay > wait {
				state = "dead-cache"
			}
			fmt.Fprintf(s.Output, "missing %s\n%s https://c\npreflight complete\n", nartest.Small, state)
			return err
		}}
		c := &transfer{h: h, job: Job{Meter: func(string) {}}, paths: []narinfo.NarInfo{{StorePath: nartest.Small, NarSize: tt.size}}}
		for range 2 {
			if err := c.ask(t.Context()); err != nil || (len(c.host.caches) == 1) != tt.used {
				t.Errorf("%s: the host uses %q, %v", tt.name, c.host.caches, err)
			}
		}
		if !slices.Equal(waits, tt.waits) {
			t.Errorf("%s: waits of %v seconds, want %v", tt.name, waits, tt.waits)
		}
	}
}

// hostInOutage comes back only for those who wait.
type hostInOutage struct{ scriptedHost }

func (hostInOutage) Reopen(context.Context) error { return &remote.Error{Kind: remote.Unreachable} }

func TestOnlyABegunCopyOutlastsAnOutage(t *testing.T) {
	c := &transfer{h: hostInOutage{}}
	if c.reconnect(t.Context()) == nil {
		t.Error("the copy waits for a host that has never answered it")
	}
	c.lacked = pathsOf(1, "a")
	if err := c.reconnect(t.Context()); err != nil {
		t.Errorf("the copy gives up halfway: %v", err)
	}
}

func TestRootsAreDistinct(t *testing.T) {
	if got := (Job{Toplevel: "/a", inputs: []string{"/b", "/a", "/b"}}).roots(); !slices.Equal(got, []string{"/b", "/a"}) {
		t.Errorf("got %q", got)
	}
}
