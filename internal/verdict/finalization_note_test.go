package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// The loader is killed before or after it has written the entry.
func TestUnfinalizedSaysWhatBoots(t *testing.T) {
	for entry, notes := range map[string]int{"/old": 0, "/new": 1} {
		var h host.Host
		h.Running, h.Profile, h.BootEntry = "/new", "/new", entry
		d := Finalization("/new", h, "", Switch{Ended: true, ExitStatus: "KILL"}, h, true)
		if d.Verdict != Unfinalized || len(d.Notes) != notes {
			t.Errorf("with the entry %s: %+v", entry, d)
		}
	}
}
