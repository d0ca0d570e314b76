package pipeline

import (
	"slices"
	"strings"
	"testing"

	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestAHostWithoutAFreezeGetsAWarning(t *testing.T) {
	t.Parallel()
	results := []report.Frozen{{Node: "db", Verdict: verdict.Refused, Reason: "no space left"}, {Node: "web", Freeze: &host.Freeze{}}}
	got := describeFreezes(results, func(nodes []string, _ bool) string { return "lift " + strings.Join(nodes, ",") })
	want := []string{"warning: db may not be frozen, so a deploy can undo this rollback: no space left", "froze web; to allow deploys again: lift web"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestAColleaguesFreezeIsNotOursToLift(t *testing.T) {
	t.Parallel()
	results := []report.Frozen{{Node: "db", Before: &host.Freeze{}, Freeze: &host.Freeze{}}, {Node: "web", Freeze: &host.Freeze{}}}
	got := describeFreezes(results, func(nodes []string, othersAreFrozen bool) string { return fmt.Sprint(nodes, othersAreFrozen) })
	if want := []string{"already frozen: db", "froze web; to allow deploys again: [web] true"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestADryActivationFreezesNothing(t *testing.T) {
	t.Parallel()
	for goal, want := range map[job.Goal]bool{job.GoalSwitch: true, job.GoalBoot: true, job.GoalDryActivate: false} {
		if r := (Request{Back: Back{Freezes: true}, Job: job.Options{Goal: goal}}); r.FreezesFirst() != want {
			t.Errorf("--goal %s: want %t", goal, want)
		}
	}
}
