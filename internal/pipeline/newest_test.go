package pipeline

import "testing"

func TestWhichVerbsWaitForTheFlakesServer(t *testing.T) {
	for verb, want := range map[Verb]bool{
		Apply: true, Secrets: true, GC: true, Diff: true, Plan: true, Check: true,
		Rollback: false, Exec: false, Status: false, Facts: false, "": false,
	} {
		p := &Pipeline{Request: Request{Verb: verb}}
		if got := p.flakeRequest().NeedsNewest; got != want {
			t.Errorf("%q: got %t", verb, got)
		}
	}
	saved := &Pipeline{Request: Request{Verb: Plan, Build: Build{ForPlanFile: true}}}
	if !saved.flakeRequest().NeedsNewest {
		t.Error("a saved plan decides what is deployed, so it must wait too")
	}
}
