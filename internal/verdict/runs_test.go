package verdict

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestDeploysOfAHistory(t *testing.T) {
	for story, want := range map[string]int{
		"nixos-rebuild switch b":         0,
		"switch b":                       1,
		"switch b, switch c, rollback b": 2,
	} {
		history := SystemHistory(play(t, story).Host)
		deploys := history.Deploys()
		if len(deploys) != want || history.FirstOf("unknown") != nil {
			t.Errorf("%s: got %+v, want %d deploys and no unknown run", story, deploys, want)
		}
		for _, d := range deploys {
			if first := history.FirstOf(d.Deploy); first == nil || first.System != d.System || first.Step != host.ChangeActivates {
				t.Errorf("%s: the deploy of %s began with %+v", story, d.System, first)
			}
		}
	}
}

func TestWhenAnotherToolInstalledASystem(t *testing.T) {
	generations := []host.Generation{{Number: 1, System: "a", Time: time.Unix(1, 0)}, {Number: 2, System: "b", Time: time.Unix(2, 0)}, {Number: 3, System: "a", Time: time.Unix(3, 0)}}
	linked := time.Unix(9, 0)
	for name, c := range map[string]struct {
		generation int
		running    string
		linked     *time.Time
		want       time.Time
	}{
		"the host was set up with it":  {1, "a", &linked, time.Time{}},
		"its newest generation counts": {3, "a", &linked, time.Unix(3, 0)},
		"it has no generation":         {3, "c", &linked, linked},
		"nothing dates it":             {3, "c", nil, time.Time{}},
	} {
		history := historyOf(generations[:c.generation], nil, host.Snapshot{Running: c.running, Profile: "a", Generation: c.generation}, false)
		if got := history.Installed(c.running, c.linked); !got.Equal(c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
