package closure

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

func TestProgressText(t *testing.T) {
	for _, tt := range []struct {
		counts        counts
		rate          float64
		awaited, want string
	}{
		{counts{}, 0, "", "0 B of 100.0 MB, 0 B/s, 0 of 20 paths"},
		{counts{paths: 10, bytes: 50e6}, 25e6, "https://c", "50.0 MB of 100.0 MB, 25.0 MB/s, 10 of 20 paths"},
		{counts{paths: 19, bytes: 99e6, idle: 12 * time.Second}, 25e6, "", "99.0 MB of 100.0 MB, nothing has arrived for 10s, 19 of 20 paths"},
		{counts{idle: time.Hour, isHidden: true}, 0, "https://c", "0 B of 100.0 MB, only root sees unfinished paths, 0 of 20 paths"},
		{counts{idle: 25 * time.Second}, 0, "https://c", "0 B of 100.0 MB, nothing has arrived for 20s from https://c, 0 of 20 paths"},
	} {
		tt.counts.allPaths, tt.counts.allBytes = 20, 100e6
		if diff := cmp.Diff(tt.want, progressText(tt.counts, tt.rate, tt.awaited)); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}

// Nix's output is counted or kept for an error, whatever pieces it comes in.
func TestHearing(t *testing.T) {
	const said = `these 3 paths will be fetched (0.1 MiB download):
  /nix/store/11111111111111111111111111111111-small
don't know how to build these paths:
copying path '/nix/store/11111111111111111111111111111111-small' from 'http://127.0.0.1:4711/TOKEN'...
copying path '/nix/store/22222222222222222222222222222222-large' from 'https://cache.nixos.org'...
copying path '/nix/store/33333333333333333333333333333333-other' from 'http://127.0.0.1:47110'...
substitution of path '/nix/store/11111111111111111111111111111111-small' succeeded
writing 30 /nix/store/22222222222222222222222222222222-large
writing 50 /nix/store/44444444444444444444444444444444-unknown
sampled
waiting for lock on '/nix/store/33333333333333333333333333333333-other'
error: derivation '/nix/store/x.drv' does not have wanted outputs 'deploy-ssh-fetches'
error: some substitutes failed
and no more`
	for _, size := range []int{1, 7, len(said)} {
		var waits []string
		h := &nixOutput{redactor: redact.Redactor{}, waits: func(text string) { waits = append(waits, text) }}
		h.arrivals = lacking(100, "11111111111111111111111111111111-small", "22222222222222222222222222222222-large")
		h.Lines = child.Lines{Most: keptWords, Line: h.take}
		h.rest.Limit = keptWords
		for text := said; text != ""; {
			n := min(size, len(text))
			_, _ = h.Write([]byte(text[:n]))
			text = text[n:]
		}
		h.Flush()
		if got := h.rest.Text(); got != "error: some substitutes failed\nand no more" {
			t.Errorf("kept %q", got)
		}
		if got := h.arrivals.count(time.Now()); got.paths != 1 || got.bytes != 130 {
			t.Errorf("counted %+v, want one path and a part of another", got)
		}
		if source, _ := h.arrivals.awaited(); source != "https://cache.nixos.org" {
			t.Errorf("the host waits for %q", source)
		}
		want := []string{"the host's store is waiting for lock on '/nix/store/33333333333333333333333333333333-other'"}
		if diff := cmp.Diff(want, waits); diff != "" {
			t.Errorf("waits (-want +got):\n%s", diff)
		}
	}
}

func TestRateFollowsTheLastSeconds(t *testing.T) {
	for name, tt := range map[string]struct {
		eachSecond []int64
		want       float64
	}{
		"steady":        {[]int64{10, 10, 10}, 10},
		"in bursts":     {[]int64{50, 0, 0, 0, 0, 50}, 10},
		"slower now":    {[]int64{900, 900, 10, 10, 10, 10, 10}, 10},
		"stalled":       {[]int64{10, 0, 0, 0, 0, 0}, 0},
		"after a stall": {append(make([]int64, 60), 10), 10},
		"started over":  {[]int64{100, -80, 10}, 5},
	} {
		now, bytes, got := time.Now(), int64(1000), 0.0
		s := speedometer{{now, bytes}}
		for _, more := range tt.eachSecond {
			now = now.Add(time.Second)
			bytes += more
			got = s.rate(now, bytes)
		}
		if got != tt.want {
			t.Errorf("%s: got %v bytes a second, want %v", name, got, tt.want)
		}
	}
}
