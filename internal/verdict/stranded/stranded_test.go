package stranded

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

const shop = "shop.service"

func goes(t *testing.T, texts ...string) []Change {
	var all []upgrade.Upgrade
	for _, text := range texts {
		u, ok := upgrade.Parse(text)
		if !ok {
			t.Fatalf("%q is no change of version", text)
		}
		all = append(all, u)
	}
	return Listed(all)
}

func TestWhichFailingUnitIsStranded(t *testing.T) {
	remembered := Services{shop: "shop 3.0 → 1.0"}
	for name, c := range map[string]struct {
		Evidence
		unit, want string
	}{
		"no evidence":                       {Evidence{}, shop, ""},
		"a major downgrade":                 {Evidence{Returns: goes(t, "shop 2.0 → 1.0")}, shop, "shop 2.0 → 1.0"},
		"of another service":                {Evidence{Returns: goes(t, "shop 2.0 → 1.0")}, "shop-backup.service", ""},
		"its socket":                        {Evidence{Returns: goes(t, "shop 2.0 → 1.0")}, "shop.socket", ""},
		"a minor one, and an old failure":   {Evidence{Returns: goes(t, "shop 1.2 → 1.1")}, shop, ""},
		"a year is no major version":        {Evidence{Returns: goes(t, "shop 2026.1 → 2025.9")}, shop, ""},
		"a minor one, and a new failure":    {Evidence{Returns: goes(t, "shop 1.2 → 1.1"), NewlyFailed: []string{shop}}, shop, "shop 1.2 → 1.1"},
		"an earlier build, newly failed":    {Evidence{Returns: goes(t, "shop 1#bb → 1#aa"), NewlyFailed: []string{shop}}, shop, "shop 1#bb → 1#aa"},
		"an upgrade":                        {Evidence{Returns: goes(t, "shop 1.0 → 2.0"), NewlyFailed: []string{shop}}, shop, ""},
		"an instance":                       {Evidence{Returns: goes(t, "shop 2.0 → 1.0 (till@)")}, "till@a.service", "shop 2.0 → 1.0 (till@)"},
		"in a container":                    {Evidence{Returns: goes(t, "shop 2.0 → 1.0 (container@db/till)")}, "db/till.service", "shop 2.0 → 1.0 (container@db/till)"},
		"its namesake in a container":       {Evidence{Returns: goes(t, "shop 2.0 → 1.0")}, "db/shop.service", ""},
		"remembered":                        {Evidence{Remembered: remembered}, shop, "shop 3.0 → 1.0"},
		"another service has changed since": {Evidence{Remembered: remembered, Since: goes(t, "mail 1.0 → 3.0")}, shop, "shop 3.0 → 1.0"},
		"upgraded again":                    {Evidence{Remembered: remembered, Since: goes(t, "shop 1.0 → 3.0")}, shop, ""},
		"even further":                      {Evidence{Remembered: remembered, Since: goes(t, "shop 1.0 → 4.0")}, shop, ""},
		"not far enough":                    {Evidence{Remembered: remembered, Since: goes(t, "shop 1.0 → 2.0")}, shop, "shop 3.0 → 2.0"},
		"another program":                   {Evidence{Remembered: remembered, Since: goes(t, "store 1.0 → 2.0 (shop)")}, shop, ""},
		"another build":                     {Evidence{Remembered: Services{shop: "shop 1#bb → 1#aa"}, Since: goes(t, "shop 1#aa → 1#cc")}, shop, ""},
	} {
		if got := c.Among([]string{c.unit})[c.unit]; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if got := c.Among(nil); got != nil {
			t.Errorf("%s: got %v, although nothing fails", name, got)
		}
	}
}

func TestTheHistorySpeaksOnlyOfTheRunningSystem(t *testing.T) {
	for name, c := range map[string]struct {
		stranded *host.Stranded
		failure  *host.Failure
		want     bool
	}{
		"a record":          {stranded: &host.Stranded{System: "/a", Services: Services{shop: "shop 1.2 → 1.1"}}, want: true},
		"of another system": {stranded: &host.Stranded{System: "/b", Services: Services{shop: "shop 1.2 → 1.1"}}},
		"a downgrade":       {failure: &host.Failure{Downgrades: map[string][]string{"/a": {"shop 2.0 → 1.0"}}}, want: true},
		"by another return": {failure: &host.Failure{Downgrades: map[string][]string{"/b": {"shop 2.0 → 1.0"}}}},
	} {
		h := host.Host{Stranded: c.stranded, Failure: c.failure}
		h.Running = "/a"
		if got := len(OnHost(h).Among([]string{shop})) > 0; got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestOnlyAWholeHistoryShowsWhatTheHostHasLeft(t *testing.T) {
	h := host.Host{Tried: []string{"/b", "/a"}}
	h.Running = "/a"
	if got := Left(h); got != nil {
		t.Errorf("a part of the history: got %v", got)
	}
	h.Generations = []host.Generation{{Number: 1, System: "/a"}}
	if got := Left(h); !slices.Equal(got, []string{"/b"}) {
		t.Errorf("all of it: got %v", got)
	}
}

func TestTheReasonNamesEachProgramOnce(t *testing.T) {
	all := Services{shop: "shop 2 → 1", "worker.service": "shop 2 → 1 (worker)", "mail.service": "mail 4 → 3"}
	const want = "still failing since the host downgraded mail 4 → 3, shop 2 → 1: mail.service, shop.service, worker.service"
	if got := all.Reason(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
