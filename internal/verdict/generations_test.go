package verdict

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestSurplus(t *testing.T) {
	one := Retention{Newest: 1}
	for _, tt := range []struct {
		name    string
		keep    Retention
		present int
		change  func(*host.Host)
		want    []int
	}{
		{"no rule", Retention{}, 6, nil, nil},
		{"days alone", Retention{Since: time.Unix(4, 0)}, 6, nil, nil},
		{"the new one counts", Retention{Newest: 3}, 6, nil, []int{1, 2, 3}},
		{"no new one", Retention{Newest: 3}, 5, nil, []int{1, 2}},
		{"the one before", one, 5, nil, []int{1, 2, 3}},
		{"the one before is the same system", one, 5, func(h *host.Host) { h.Generations[3].System = "/5" }, []int{1, 2, 4}},
		{"young, or replaced by a young one", Retention{Newest: 1, Since: time.Unix(2, 0)}, 6, nil, []int{1}},
		{"booted", one, 6, func(h *host.Host) { h.Booted = "/2" }, []int{1, 3, 4}},
		{"booted into a specialisation", one, 6, func(h *host.Host) {
			h.Booted, h.Specialisations = "/x", []host.Specialisation{{Name: "x", System: "/x", Base: "/2"}}
		}, []int{1, 3, 4}},
		{"the loader's default", one, 6, func(h *host.Host) { h.BootEntry = "/2" }, []int{1, 3, 4}},
		{"ran before a failed deploy", one, 6, func(h *host.Host) { h.Running, h.Unproven = "/3", failedSince("/2", "/3") }, []int{1, 4}},
		{"two generations of the booted system", one, 6, func(h *host.Host) { h.Booted, h.Generations[0].System = "/2", "/2" }, []int{1, 3, 4}},
		{"made before the clock was set back", Retention{Newest: 1, Since: time.Unix(9, 0)}, 6, func(h *host.Host) { h.Generations[0].Time = time.Unix(10, 0) }, []int{2, 3, 4}},
		{"ran", one, 6, func(h *host.Host) { h.Running = "/3" }, []int{1, 2, 4}},
		{"left after a rollback", one, 6, func(h *host.Host) { h.Generation = 1 }, []int{2, 3, 4}},
		{"a profile without a number", one, 0, nil, nil},
	} {
		h := host.New()
		h.Generation, h.Running, h.Booted, h.Profile = 5, "/5", "/5", "/5"
		for n := 1; n <= 5; n++ {
			h.Generations = append(h.Generations, host.Generation{Number: n, System: fmt.Sprint("/", n), Time: time.Unix(int64(n), 0)})
		}
		if tt.change != nil {
			tt.change(&h)
		}
		if got := Surplus(tt.keep, h, fmt.Sprint("/", tt.present), tt.present); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestSurplusSparesTheNextRollbacksTarget(t *testing.T) {
	for _, tt := range []struct {
		story, deployed string
		present         int
		want            []int
	}{
		{"reboot", "a", 1, nil},
		{"switch b, switch c, reboot", "d", 4, []int{1, 2}},
		{"switch b, switch c, reboot, blame c", "d", 4, []int{1}},
		{"switch b, switch c, rollback b, switch d, reboot", "d", 4, []int{1, 3}},
		{"test c, boot b, boot a", "a", 3, []int{2}},
		{"switch b, boot c, boot d, reboot", "d", 4, []int{1, 3}},
	} {
		if got := Surplus(Retention{Newest: 1}, play(t, tt.story).Host, tt.deployed, tt.present); !slices.Equal(got, tt.want) {
			t.Errorf("%s, then %s: deletes %v, want %v", tt.story, tt.deployed, got, tt.want)
		}
	}
}
