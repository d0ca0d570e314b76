package verdict

import (
	"testing"
)

func TestRollbackStaysOnceOnARestoredHost(t *testing.T) {
	for story, want := range map[string]Destination{
		"switch b, auto-rollback c":                    {"b", 2, Restored},
		"switch b, test c, reboot":                     {"b", 2, Restored},
		"switch b, trial c, reboot":                    {"b", 2, Restored},
		"switch b, auto-rollback c, stay":              {"a", 1, RanBefore},
		"switch b, stall c":                            {"b", 2, Repairs},
		"switch b, boot c":                             {"b", 2, KeepsRunning},
		"switch b, switch c, nixos-rebuild rollback b": {"a", 1, RanBefore},
	} {
		history := SystemHistory(play(t, story).Host)
		if got := history.To(0); got != want {
			t.Errorf("%s: got %+v, want %+v", story, got, want)
		}
		if got := history.To(1); got != (Destination{"a", 1, Named}) {
			t.Errorf("%s: --to 1 goes to %+v", story, got)
		}
	}
}

func TestLastRollback(t *testing.T) {
	for story, want := range map[string]bool{
		"reboot":                         false,
		"switch b, rollback a":           true,
		"switch b, half-rollback a":      true,
		"switch b, rollback a, switch c": false,
		"auto-rollback b":                false,
	} {
		_, to, got := SystemHistory(play(t, story).Host).LastRollback()
		if got != want || (got && to != Destination{"a", 1, Joins}) {
			t.Errorf("%s: got %t and %+v", story, got, to)
		}
	}
}

func TestRejected(t *testing.T) {
	for story, want := range map[string]Fate{
		"test b, rollback a":                                FateRolledBack,
		"boot b, rollback a":                                FateRolledBack,
		"switch b, blame b, stay":                           FateFailed,
		"auto-rollback b, switch c":                         FateFailed,
		"auto-rollback c":                                   "",
		"switch c, rollback a":                              "",
		"auto-rollback b, nixos-rebuild switch b, switch c": "",
	} {
		if got := Rejected(play(t, story).Changes, "b"); got != want {
			t.Errorf("%s: b is %q, want %q", story, got, want)
		}
	}
}

func TestPredecessor(t *testing.T) {
	for story, want := range map[string]int{
		"switch b, switch c, switch d, rollback c":                         2,
		"switch b, switch c, switch c":                                     2,
		"switch b, switch c, rollback a, switch c":                         2,
		"switch b, rollback a, switch c":                                   1,
		"switch b, switch c, delete b":                                     1,
		"switch b, nixos-rebuild switch c, test c":                         0,
		"switch b, nixos-rebuild switch c, switch d, rollback c":           0,
		"switch b, switch c, rollback a, delete c, nixos-rebuild switch d": 0,
	} {
		if got := SystemHistory(play(t, story).Host).Predecessor(3); got != want {
			t.Errorf("%s: generation 3 followed %d, want %d", story, got, want)
		}
	}
}
