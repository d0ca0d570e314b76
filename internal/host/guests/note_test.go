package guests

import (
	"slices"
	"strings"
	"testing"
)

func TestANoteBlamesOnlyWhatItsSwitchHasRestarted(t *testing.T) {
	first, second := runs("docker.service", "1"), runs("docker.service", "2")
	before := lines{"note 7 /new /old", first, root, up("aa", "shop"), up("bb", "wiki")}
	now := inventory(service("docker.service", "3"), root, kept("aa", "shop"), up("bb", "wiki"))
	for _, tt := range []struct {
		name  string
		after lines
		lost  string
	}{
		{"the switch has not ended", nil, shop},
		{"it has restarted Docker", lines{"ended", second}, shop},
		{"or only another container", lines{"ended", first, runs("docker-aa.scope", "x")}, ""},
		{"the container has outlasted Docker's restart", lines{"ended", second, runs("docker-aa.scope", "x")}, ""},
		{"its second try has stopped Docker", lines{"ended", first, runs("docker-aa.scope", "x"), "ended"}, shop},
	} {
		var notes Notes
		for line := range strings.SplitSeq(strings.Join(slices.Concat(before, tt.after), "\n"), "\n") {
			notes = notes.With(line)
		}
		if got := List(notes[0].Lost(now)); got != tt.lost {
			t.Errorf("%s: expected %q, got %q", tt.name, tt.lost, got)
		}
	}
}
