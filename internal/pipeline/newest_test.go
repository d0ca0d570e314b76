package pipeline

import "testing"

func TestOnlyDeploysWaitForTheFlakesServer(t *testing.T) {
	for verb, want := range map[Verb]bool{
		Apply: true, Secrets: true, GC: true,
		Rollback: false, Exec: false, Status: false, Facts: false, Diff: false, Plan: false, Check: false, "": false,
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
