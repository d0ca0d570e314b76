package freeze

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var (
	ann     = host.Deployer{User: "ann", Machine: "laptop"}
	noon    = time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	byAnn   = &host.Freeze{By: ann, Time: noon, Reason: "orders get lost"}
	deploy  = Input{Freeze: byAnn, JobObeys: true}
	mention = "the host was " + byAnn.String()
)

func TestWhatAFreezeRefuses(t *testing.T) {
	for name, tt := range map[string]struct {
		in             Input
		due            Due
		obeys, refuses bool
	}{
		"a new system":                   {deploy, Due{System: true}, true, true},
		"new secrets":                    {deploy, Due{Secrets: true}, true, true},
		"restarts of stale services":     {deploy, Due{Restarts: true}, true, true},
		"a change of the generations":    {deploy, Due{BootMaintenance: true}, true, true},
		"a step that acts":               {deploy, Due{Steps: true}, true, true},
		"not a host that is up to date":  {deploy, Due{}, true, false},
		"not a host without a freeze":    {Input{JobObeys: true}, Due{System: true}, true, false},
		"not a rollback":                 {Input{Freeze: byAnn}, Due{System: true}, false, false},
		"not a deploy that has begun":    {Input{Freeze: byAnn, JobObeys: true, HasBegun: true}, Due{System: true}, false, false},
		"also with an unreadable record": {Input{Freeze: &host.Freeze{Unreadable: true}, JobObeys: true}, Due{System: true}, true, true},
	} {
		p := Decide(tt.in)
		refusal := p.Refusal(tt.due)
		if p.Obeys != tt.obeys || (refusal != nil) != tt.refuses {
			t.Errorf("%s: obeys: %t, refusal: %v", name, p.Obeys, refusal)
		}
		if isFrozen := tt.obeys && tt.in.Freeze != nil; p.IsFrozen != isFrozen {
			t.Errorf("%s: is frozen: %t", name, p.IsFrozen)
		}
	}
}

func TestAFreezeIsNamedOnce(t *testing.T) {
	p := Decide(deploy)
	refusal := p.Refusal(Due{System: true})
	if refusal.Verdict != verdict.Refused || refusal.Cause.Kind != cause.Frozen || refusal.Reason.Whole() != mention {
		t.Errorf("the refusal is %+v", refusal)
	}
	if late := RefusalBy(nil); late != nil {
		t.Errorf("refused without a freeze: %+v", late)
	}
	for name, tt := range map[string]struct{ got, want []string }{
		"by its refusal":               {p.Notes(refusal), nil},
		"beside another refusal":       {p.Notes(&verdict.Decision{Verdict: verdict.Refused}), []string{mention}},
		"on a host that is up to date": {p.Notes(nil), []string{mention}},
		"in a rollback":                {Decide(Input{Freeze: byAnn}).Notes(nil), []string{mention}},
		"not without a freeze":         {Decide(Input{JobObeys: true}).Notes(nil), nil},
	} {
		if !slices.Equal(tt.got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, tt.got, tt.want)
		}
	}
}

func TestAFrozenHostNeedsNoRoutineBootEntry(t *testing.T) {
	routine, other := verdict.Difference{Kind: verdict.EntryUnreadable}, verdict.Difference{Kind: verdict.BootsAnother}
	for name, tt := range map[string]struct {
		in   Input
		want []verdict.Difference
	}{
		"frozen":     {deploy, []verdict.Difference{other}},
		"not frozen": {Input{JobObeys: true}, []verdict.Difference{routine, other}},
		"a rollback": {Input{Freeze: byAnn}, []verdict.Difference{routine, other}},
	} {
		if diff := cmp.Diff(tt.want, Decide(tt.in).Counting([]verdict.Difference{routine, other})); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestWhatAnOrderLeaves(t *testing.T) {
	bob := host.Deployer{User: "bob"}
	later := noon.Add(time.Hour)
	order := func(reason string) Order {
		return Order{Reason: reason, By: bob, At: later.Add(time.Millisecond).In(time.FixedZone("", 3600))}
	}
	for name, tt := range map[string]struct {
		earlier *host.Freeze
		order   Order
		want    *host.Freeze
	}{
		"a first freeze":                     {nil, order(""), &host.Freeze{By: bob, Time: later}},
		"a new reason replaces the old one":  {byAnn, order("audit"), &host.Freeze{By: bob, Time: later, Reason: "audit"}},
		"no reason keeps the old one":        {byAnn, order(""), byAnn},
		"unless that can't be read":          {&host.Freeze{Unreadable: true}, order(""), &host.Freeze{By: bob, Time: later}},
		"a rollback's yields to the old one": {byAnn, Order{Reason: "audit", Yields: true}, byAnn},
		"lifting it":                         {byAnn, Order{Lift: true}, nil},
	} {
		got := Decide(Input{Freeze: tt.earlier}).After(tt.order)
		if (got == nil) != (tt.want == nil) || got != nil && got.Line() != tt.want.Line() {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
