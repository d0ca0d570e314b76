package nodemap

import (
	"encoding/json"
	"testing"
)

func TestRootNeed(t *testing.T) {
	own, unnamed, anothers := Profile{Kind: ProfileHome, User: "ann"}, Profile{Kind: ProfileCustom}, Profile{Kind: ProfileHome, User: "bob"}
	only := func(profiles ...Profile) Node { return Node{NoSystem: true, NoNixOS: true, Profiles: profiles} }
	withStep := only(own)
	withStep.After = []Step{{Name: "check"}}
	for _, tt := range []struct {
		name  string
		node  Node
		sends bool
		want  RootNeed
	}{
		{"a system", Node{}, false, RootRequired},
		{"a system and a home", Node{Profiles: []Profile{own}}, false, RootRequired},
		{"another user's home", only(own, anothers), false, RootRequired},
		{"a Mac", only(Profile{Kind: ProfileDarwin, User: Root}), false, RootRequired},
		{"steps", withStep, false, RootRequired},
		{"the home of a node with a system", Node{NoSystem: true, Profiles: []Profile{own}}, false, RootPreferred},
		{"a profile that was not evaluated", only(Profile{Name: "home"}), false, RootPreferred},
		{"own profiles to copy", only(own, unnamed), true, RootUnlessTrusted},
		{"own profiles", only(own, unnamed), false, RootUnneeded},
	} {
		if got := tt.node.RootNeed("ann", tt.sends); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}

// The empty values have always inherited the layer below.
func TestOnlyFalseTurnsElevationOff(t *testing.T) {
	for text, want := range map[string]bool{`false`: true, `null`: false, `""`: false, `[]`: false, `"sudo"`: false, `["doas"]`: false} {
		var e Elevation
		if err := json.Unmarshal([]byte(text), &e); err != nil || e.IsOff() != want {
			t.Errorf("%s: off is %v, want %v (%v)", text, e.IsOff(), want, err)
		}
	}
}
