package rollout

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFailuresAtTheLimit(t *testing.T) {
	for _, tt := range []struct {
		limit          string
		nodes, allowed int
	}{
		{"10%", 19, 1}, // two are 10.5%
		{"10%", 20, 2},
		{"10%", 9, 0},
		{"33%", 3, 0},
		{"34%", 3, 1},
		{"0%", 200, 0},
		{"99%", 200, 198},
		{"100%", 7, 7},
		{"0", 3, 0},
		{"101", 200, 101},
	} {
		var p Policy
		if err := p.MaxFailures.Set(tt.limit); err != nil {
			t.Fatal(err)
		}
		var ended []Ended
		for place := range tt.nodes {
			ended = append(ended, Ended{Node: "web", Place: place})
			why := p.Stop(tt.nodes, ended)
			stops := len(ended) > tt.allowed
			if (why != "") != stops || strings.Contains(why, "…") != (stops && len(ended) > 5) {
				t.Errorf("--max-failures %s with %d failures of %d: %q", tt.limit, len(ended), tt.nodes, why)
			}
		}
	}
}

func TestFlagsMeetTheMap(t *testing.T) {
	const pause = time.Minute
	one := Limit{Given: true, Value: 1}
	careful := Policy{Strategy: Lockstep, Parallel: 2, MaxFailures: one, Canary: 1, Batch: 4, Pause: pause, Watch: time.Hour}
	for _, tt := range []struct {
		name, given        string
		flags, inMap, want Policy
	}{
		{"no flags", "", Policy{}, careful, careful},
		{"flags turn everything off", "strategy parallel max-failures canary batch pause watch", Policy{}, careful, Policy{}},
		{"only the canary is turned off", "canary", Policy{}, Policy{Canary: 1, MaxFailures: one, Watch: pause}, Policy{MaxFailures: one, Watch: pause}},
		{"only the watch is turned off", "watch", Policy{}, Policy{Canary: 1, MaxFailures: one, Watch: pause}, Policy{Canary: 1, MaxFailures: one}},
		{"one at a time today", "strategy", Policy{Strategy: Serial}, Policy{Parallel: 8}, Policy{Strategy: Serial}},
		{"the same by number", "parallel", Policy{Parallel: 1}, Policy{Strategy: Parallel, Parallel: 8}, Policy{Parallel: 1}},
		{"a smaller batch than the map's width", "batch", Policy{Batch: 2}, Policy{Parallel: 8, Batch: 8}, Policy{Parallel: 2, Batch: 2}},
		{"wider than the map's batch", "parallel", Policy{Parallel: 8}, Policy{Batch: 4}, Policy{Parallel: 8, Batch: 8}},
		{"all at once keeps the batches", "parallel", Policy{Parallel: All}, Policy{Batch: 4}, Policy{Parallel: All, Batch: 4}},
		{"no gap is left for the map's pause", "parallel", Policy{Parallel: 8}, Policy{Pause: pause}, Policy{Parallel: 8}},
		{"a canary leaves one", "parallel", Policy{Parallel: 8}, Policy{Canary: 1, Pause: pause}, Policy{Parallel: 8, Canary: 1, Pause: pause}},
		{"--pause alone pauses between nodes", "pause", Policy{Pause: pause}, Policy{Strategy: Lockstep, Parallel: 8}, Policy{Pause: pause}},
	} {
		got := tt.flags.Over(tt.inMap, func(flag string) bool { return slices.Contains(strings.Fields(tt.given), flag) })
		if err := got.Check(); got != tt.want || err != nil {
			t.Errorf("%s: got %+v (%v), want %+v", tt.name, got, err, tt.want)
		}
	}
}

func TestNumbersInTheMap(t *testing.T) {
	for text, want := range map[string]string{
		`{"parallel": 4, "maxFailures": 2}`:       "4 4 2",
		`{"parallel": 0, "maxFailures": "10%"}`:   fmt.Sprint(All, " 0 10%"),
		`{"parallel": null, "maxFailures": null}`: "0 0 ",
		`{"parallel": -1}`:                        "refused",
		`{"parallel": 1.5}`:                       "refused",
		`{"maxFailures": "101%"}`:                 "refused",
	} {
		var m struct {
			Parallel    Width
			MaxFailures Limit
		}
		got := "refused"
		if json.Unmarshal([]byte(text), &m) == nil {
			got = fmt.Sprintf("%d %s %s", m.Parallel, m.Parallel, &m.MaxFailures)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
