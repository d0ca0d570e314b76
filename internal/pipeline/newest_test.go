package pipeline

import "testing"

func TestWhichVerbsNeedTheFlakesServer(t *testing.T) {
	type need struct{ waits, fails bool }
	fails := need{true, true}
	for _, tt := range []struct {
		verb      Verb
		noSystems bool
		want      need
	}{
		{Apply, false, fails}, {Secrets, false, fails}, {Diff, false, fails}, {Plan, false, fails}, {Check, false, fails}, {Status, false, fails},
		{Apply, true, fails}, // a saved plan
		{GC, false, need{waits: true}},
		{Status, true, need{}}, {Diff, true, need{}}, {Rollback, false, need{}}, {Exec, false, need{}}, {Logs, false, need{}}, {Facts, false, need{}}, {"", false, need{}},
	} {
		r := (&Pipeline{Request: Request{Verb: tt.verb, Source: Source{NoSystems: tt.noSystems}}}).flakeRequest()
		if got := (need{r.WaitsForNewest || r.NeedsNewest, r.NeedsNewest}); got != tt.want {
			t.Errorf("%q, without systems %t: got %+v, want %+v", tt.verb, tt.noSystems, got, tt.want)
		}
	}
}
