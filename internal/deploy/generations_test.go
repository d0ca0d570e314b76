package deploy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestMarksOfGenerations(t *testing.T) {
	for _, tt := range []struct {
		name, running, entry, loader string
		current                      int
		want, note                   string
	}{
		{"after apply boot", "/b", "/a", "grub", 3, "runs 2, boots 3, ", ""},
		{"the profile's of two with one system", "/a", "/a", "grub", 1, "runs 1, boots 1, ", ""},
		{"otherwise the newer one", "/a", "/b", "grub", 2, "boots 2, runs 3, ", ""},
		{"after apply test", "/c", "/b", "grub", 2, "boots 2, ", "has no generation"},
		{"the loader is behind the profile", "/b", "/a", "grub", 2, "runs 2, boots 3, ", ""},
		{"an unknown loader", "/b", "", "", 2, "runs 2, boots 2, ", "can't be read"},
		{"an entry without a generation", "/b", "/c", "grub", 2, "runs 2, ", "none of these"},
	} {
		h := host.Host{Loader: tt.loader, Generations: []host.Generation{{Number: 1, System: "/a"}, {Number: 2, System: "/b"}, {Number: 3, System: "/a"}}}
		h.Running, h.BootEntry, h.Generation, h.Profile = tt.running, tt.entry, tt.current, h.Generations[tt.current-1].System
		p, notes := systemProfile(h)
		got := ""
		for _, g := range p.Generations {
			if g.Runs {
				got += fmt.Sprintf("runs %d, ", g.Number)
			}
			if g.Boots {
				got += fmt.Sprintf("boots %d, ", g.Number)
			}
		}
		if got != tt.want || !strings.Contains(strings.Join(notes, "\n"), tt.note) || (len(notes) == 0) != (tt.note == "") {
			t.Errorf("%s: %s%q", tt.name, got, notes)
		}
	}
}
