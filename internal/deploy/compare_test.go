package deploy

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

func TestDiffStartsTheFirstServiceOfASystem(t *testing.T) {
	before := units.System{Units: units.Folder{"multi-user.target": {}}}
	after := units.System{Units: units.Folder{"multi-user.target": {Wants: "a.service"}, "a.service": {}}}
	if got := units.Predict(before, after, startedAtBoot(before.Units)).Wanted; !slices.Equal(got, []string{"a.service"}) {
		t.Errorf("starts %q", got)
	}
}
