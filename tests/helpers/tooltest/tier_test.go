package tooltest

import "testing"

func TestMarkersFollowTheTier(t *testing.T) {
	for _, tt := range []struct{ tier, slow, weekly string }{
		{"quick", "skipped", "skipped"},
		{"ci", "", "skipped"},
		{"all", "", ""},
		{"weekly", "failed", "failed"},
	} {
		t.Setenv("TEST_TIER", tt.tier)
		slow := play(func(r *recorder) { Slow(r) }).ended
		weekly := play(func(r *recorder) { Weekly(r) }).ended
		if slow != tt.slow || weekly != tt.weekly {
			t.Errorf("TEST_TIER=%s: a slow test is %q and a weekly one %q, want %q and %q", tt.tier, slow, weekly, tt.slow, tt.weekly)
		}
	}
}

func TestSelectionByNameChangesOnlyTheDefaultTier(t *testing.T) {
	for _, tt := range []struct {
		value          string
		selectedByName bool
		want           tier
	}{
		{"", false, tierQuick},
		{"", true, tierAll},
		{"quick", true, tierQuick},
		{"ci", true, tierCI},
	} {
		if got, err := chooseTier(tt.value, tt.selectedByName); got != tt.want || err != nil {
			t.Errorf("%+v: got %d, %v", tt, got, err)
		}
	}
}
