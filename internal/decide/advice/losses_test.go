package advice

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestARollbackThatLosesDataIsOfferedLast(t *testing.T) {
	loss := danger.Danger{Name: "postgresql", Subject: "/pg/17", Text: "PostgreSQL would start with an outdated database"}
	c := Case{Node: "web", Call: anyCall, Losses: []danger.Danger{loss, loss}}
	result := func(v verdict.Verdict, units ...string) Advice {
		failed := c
		failed.Decision = verdict.Decision{Verdict: v, Units: units}
		failed.Offer(verdict.Rollback{Destination: verdict.Destination{System: "/old", Generation: 4}})
		return For(failed)
	}
	status := func(facts ...fact) Advice {
		var h brokenHost
		together(append(facts, rollsBackBy(verdict.RanBefore))...)(&h)
		h.RollbackDowngrades = true
		return ForBroken(c, h.Broken)
	}
	for name, a := range map[string]Advice{
		"a unit has failed":         result(verdict.Degraded, "app.service"),
		"a step has failed":         result(verdict.AfterFailed),
		"status of a failed unit":   status(newFailure, unfinished),
		"status has no other offer": status(mayNotBoot),
	} {
		last := len(a.Commands) - 1
		if last < 1 || a.Commands[last].Line != "deploy-ssh rollback web --to 4 --accept-danger postgresql:/pg/17" {
			t.Errorf("%s: got %v", name, a.Commands)
		}
		if !strings.Contains(a.Next, loss.Text) || strings.Contains(a.Next, MindTheData) {
			t.Errorf("%s: got %q", name, a.Next)
		}
	}
	if a := status(newFailure, failedDowngrade); strings.Contains(a.Next, loss.Text) {
		t.Errorf("no rollback is offered, but got %q", a.Next)
	}
}
