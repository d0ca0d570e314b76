package verdict

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// Of all ways in which a run can end, only one is good, and only one counts as put back. After each of the others, the next
// deploy must activate again.
func TestProfileActivation(t *testing.T) {
	const old, wanted = "/nix/store/old", "/nix/store/new"
	before := host.Profile{Name: "home", Generation: 1, Package: old, Running: old, Starts: old}
	for _, kind := range []nodemap.ProfileKind{nodemap.ProfileHome, nodemap.ProfileCustom} {
		for _, state := range []string{"ended", "cut"} {
			for _, status := range []string{"0", "1", host.Late} {
				for _, back := range []string{"", "0", "1", host.Late, host.Removed} {
					for generation, holds := range []string{"", old, wanted} {
						for _, running := range []string{"", old, wanted} {
							if status == "0" && back != "" || back == host.Removed && holds != "" || back == "0" && holds == wanted {
								continue // no run ends so
							}
							after := host.Profile{Name: "home", Generation: generation, Package: holds, Running: running, Starts: holds,
								Run: &host.ProfileRun{State: state, Package: wanted, Status: status, Back: back, Generation: generation}}
							runs := state == "ended" && (kind == nodemap.ProfileCustom || running == holds)
							good, returned := runs && status == "0" && holds == wanted, runs && back == "0" && holds == old
							d := ProfileActivation(kind, before, after, []string{"last words"})
							if d.Verdict.Good() != good || (d.Verdict == WentBack) != returned || !good && !strings.Contains(d.Reason.Whole(), "last words") {
								t.Errorf("%s, %+v, %+v: %+v", kind, after, *after.Run, d)
							}
							if again := CompareProfile(kind, wanted, after).Exists(); again == good {
								t.Errorf("%s, %+v, %+v: is activated again: %v", kind, after, *after.Run, again)
							}
						}
					}
				}
			}
		}
	}
}

func TestWhatBecomesOfAFailedProfile(t *testing.T) {
	unmoved := func() host.Profile {
		return host.Profile{Generation: 1, Package: "old", Running: "old", Starts: "old", Run: &host.ProfileRun{State: "ended", Status: "1", Generation: 1}}
	}
	judge := func(p host.Profile) string {
		return describe(ProfileActivation(nodemap.ProfileHome, unmoved(), p, nil))
	}
	check(t, unmoved, judge, []situation[host.Profile]{
		{"it fails", nil, "activation-failed:"},
		{"before it moves the link", nil, "exit status 1; the profile still points to the same generation"},
		{"it hangs", func(p *host.Profile) { p.Run.Status = host.Late }, "timed-out:"},
		{"its rollback hangs", func(p *host.Profile) { p.Run.Back = host.Late }, "rollback to generation 1 took longer"},
		{"its rollback has no effect", func(p *host.Profile) { p.Run.Back, p.Running = "0", "new" }, "not active after the rollback"},
		{"it was the first one", func(p *host.Profile) { p.Run.Back = host.Removed }, "the profile was removed"},
		{"its user switches meanwhile", func(p *host.Profile) { p.Generation = 3 }, "superseded:"},
	})
}

func TestNixDarwinNeedsAMac(t *testing.T) {
	for _, isMac := range []bool{true, false} {
		if got := ProfileObstacle(nodemap.Profile{Kind: nodemap.ProfileDarwin}, host.Host{Darwin: isMac}); (got == nil) != isMac {
			t.Errorf("on a Mac: %t, got %q", isMac, got)
		}
	}
}

func TestProfileProof(t *testing.T) {
	for _, tt := range []struct {
		kind      nodemap.ProfileKind
		script    string
		activated bool
		want      string
	}{
		{nodemap.ProfileHome, "", false, "link and running generation"},
		{nodemap.ProfileCustom, "./start", true, "link and exit status"},
		{nodemap.ProfileCustom, "./start", false, "link"},
		{nodemap.ProfileCustom, "", true, "link"},
	} {
		if got := ProfileProof(nodemap.Profile{Kind: tt.kind, Activate: tt.script}, tt.activated); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
