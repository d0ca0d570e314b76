package pipeline

import "testing"

func TestWhichVerbsWaitForTheFlakesServer(t *testing.T) {
	for verb, want := range map[Verb]bool{
		Apply: true, Secrets: true, GC: true, Diff: true, Plan: true, Check: true,
		Rollback: false, Exec: false, Status: false, Facts: false, "": false,
	} {
		p := &Pipeline{Options: Options{Verb: verb}}
		if got := p.request().NeedsNewest; got != want {
			t.Errorf("%q: got %t", verb, got)
		}
	}
	saved := &Pipeline{Options: Options{Verb: Plan, ForPlanFile: true}}
	if !saved.request().NeedsNewest {
		t.Error("a saved plan decides what is deployed, so it must wait too")
	}
}
