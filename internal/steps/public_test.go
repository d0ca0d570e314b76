package steps

import (
	"strings"
	"testing"
)

func TestAStalePlanQuotesChecksInPrivate(t *testing.T) {
	passes := []Planned{{Name: "room", State: Holds}}
	fails := []Planned{{Name: "room", State: Fails, Saw: "TOKEN"}}
	for name, plans := range map[string][2][]Planned{"it fails now": {passes, fails}, "it failed then": {fails, passes}, "it is gone": {fails, nil}} {
		why := Changed(plans[0], plans[1])
		if !strings.Contains(why.Whole(), "TOKEN") || strings.Contains(why.Public(), "TOKEN") || !strings.Contains(why.Public(), "room") {
			t.Errorf("%s: got %q, and in public %q", name, why.Whole(), why.Public())
		}
	}
}
