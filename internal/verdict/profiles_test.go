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
							if d.Verdict.Good() != good || (d.Verdict == WentBack) != returned || !good && !strings.Contains(d.Reason, "last words") {
								t.Errorf("%s, %+v, %+v: %+v", kind, after, *after.Run, d)
							}
							if again := ProfileDifference(kind, wanted, after) != ""; again == good {
								t.Errorf("%s, %+v, %+v: is activated again: %v", kind, after, *after.Run, again)
							}
						}
					}
				}
			}
		}
	}
}
