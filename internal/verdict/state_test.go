package verdict

import (
	"strings"
	"testing"
)

func TestVerdictsClaimOnlyWhatIsTrueOfTheHost(t *testing.T) {
	for _, tt := range []struct {
		verdict Verdict
		state   State
		want    string
	}{
		{Stale, State{}, "the host was not touched"},
		{Stale, State{Touched: true}, "nothing was activated"},
		{Stale, State{Touched: true, Profiled: true}, "the system was not activated"},
		{Refused, State{Profiled: true}, "the system was not activated"},
		{Unreachable, State{}, "before anything was changed"},
		{Unreachable, State{Touched: true}, "before the activation"},
		{NoLogin, State{Runs: Wanted, Boots: Old}, "reboot it"},
		{NoLogin, State{Runs: Wanted, Boots: Wanted}, "choose an earlier generation"},
		{NoLogin, State{Runs: Wanted, Boots: Unread}, "use its console"},
		{AfterFailed, State{Runs: None, Boots: None}, "A step after the activation failed."},
	} {
		if row := tt.verdict.On(tt.state); !strings.Contains(row.Meaning+row.Next, tt.want) {
			t.Errorf("%+v: got %+v", tt, row)
		}
	}
}
