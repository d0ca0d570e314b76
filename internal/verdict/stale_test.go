package verdict

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestMoved(t *testing.T) {
	seen := func(boot, running, profile, entry string, generation int) host.Host {
		h := systems(running, profile, "", entry)
		h.BootID, h.Generation = boot, generation
		return h
	}
	unwell := seen("b", "/a", "/a", "/a", 7)
	unwell.Booted, unwell.FailedUnits, unwell.Lists = "/x", []string{"u"}, []string{"start-list"}
	then := seen("b", "/a", "/a", "/a", 7)
	then.MachineID = "m"
	for _, tt := range []struct {
		name    string
		machine string
		now     host.Host
		want    []string
	}{
		{"nothing", "m", seen("b", "/a", "/a", "/a", 7), nil},
		{"what a plan doesn't rest on", "m", unwell, nil},
		{"a switch", "m", seen("b", "/b", "/b", "/b", 8), []string{"runs /b", "profile points to /b", "boots /b"}},
		{"a test of another system", "m", seen("b", "/b", "/a", "/a", 7), []string{"it runs /b (in the plan: /a)"}},
		{"a reboot", "m", seen("c", "/a", "/a", "/a", 7), []string{"rebooted"}},
		{"another machine", "n", seen("b", "/a", "/a", "/a", 7), []string{"machine id is n"}},
		{"the same system as another generation", "m", seen("b", "/a", "/a", "/a", 9), []string{"generation is 9"}},
		{"another default entry", "m", seen("b", "/a", "/a", "", 7), []string{"boots nothing that can be read"}},
	} {
		tt.now.MachineID = tt.machine
		got := Moved(then, tt.now)
		if (got == "") != (tt.want == nil) {
			t.Errorf("%s: %q", tt.name, got)
		}
		for _, want := range tt.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: %q, want %q in it", tt.name, got, want)
			}
		}
	}
}

func TestMovedProfile(t *testing.T) {
	planned := func() host.Host {
		h := onOld()
		h.Profiles = []host.Profile{{Name: "home", Package: "a", Running: "a"}}
		return h
	}
	check(t, planned, func(h host.Host) string { return Moved(planned(), h) }, []situation[host.Host]{
		{"nothing", nil, ""},
		{"another package", func(h *host.Host) { h.Profiles[0].Package = "b" }, "home leads to b (in the plan: a)"},
		{"an activation by hand", func(h *host.Host) { h.Profiles[0].Running = "b" }, "home runs b (in the plan: a)"},
	})
}
