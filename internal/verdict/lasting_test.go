package verdict

import (
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Each letter is a reading, five seconds after the previous one: the unit is healthy (.), has failed (F), waits for its
// restart (r), which may be due soon (a, b, c after the invocations 1, 2, 3), or is up again in the invocation with that digit.
func TestSymptoms(t *testing.T) {
	type outcome struct{ counts, since int }
	never := outcome{-1, -1}
	for readings, want := range map[string]outcome{
		"FF.FF.":         never,
		".FFF":           {3, 1},
		"FF.FFF":         {5, 3},
		"rrF":            {2, 0},
		"rrrrrr1111.":    never,
		"rrrrrrr":        {6, 0},
		"1111111111111.": never,
		"123456666666.":  never,
		"1122334":        {6, 0},
		"111111111r":     {9, 0},
		"aaaaaaaaaa22.":  never,
		"aaaaaaa2b":      {8, 0},
		"aaaabbbbc":      {8, 0},
		"11111.22222.33": never,
	} {
		var symptoms Symptoms
		got, began := never, time.Unix(1000, 0)
		for i, state := range readings {
			h := host.Host{State: host.State{FailedUnits: []string{"app"}}}
			switch state {
			case '.':
				h.FailedUnits = nil
			case 'F':
				h.Units = host.Units{{Name: "app", Active: "failed"}}
			case 'r':
			case 'a', 'b', 'c':
				h.Units = host.Units{{Name: "app", Retry: host.Retry{Invocation: string(state - 'a' + '1')}}}
			default:
				h.Units = host.Units{{Name: "app", Retry: host.Retry{Invocation: string(state), Up: true}}}
			}
			lasting, since := symptoms.Update(began.Add(time.Duration(i)*5*time.Second), UnitSymptoms(h.FailedUnits, h))
			if len(lasting) > 0 && got == never {
				got = outcome{i, int(since.Sub(began).Seconds()) / 5}
			}
		}
		if got != want {
			t.Errorf("%s: got %+v, want %+v", readings, got, want)
		}
	}
}

func TestSymptomsReportTheOldest(t *testing.T) {
	var symptoms Symptoms
	all := []Symptom{{Name: "a", Grace: Grace}, {Name: "b", Grace: Grace}, {Name: "c", Grace: Grace}, {Name: "d", Grace: Grace}}
	symptoms.Update(time.Unix(1, 0), all[1:2])
	symptoms.Update(time.Unix(2, 0), all[:3])
	lasting, since := symptoms.Update(time.Unix(12, 0), all)
	if !slices.Equal(lasting, []string{"a", "b", "c"}) || since.Unix() != 1 {
		t.Errorf("got %v since %v", lasting, since.Unix())
	}
}
