package cli

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestNoRollbackIsOfferedWithoutALogin(t *testing.T) {
	out := &output{}
	out.call.Reaches = true
	lost := report.Result{Node: "lost", Verdict: verdict.NoLogin, HostChanged: verdict.Yes}
	waiting := report.Result{Node: "db", Verdict: verdict.NotStarted, HostChanged: verdict.No}
	if offer := offerUndo(out, pipeline.Apply, job.GoalSwitch, []report.Result{lost, waiting}); offer != nil {
		t.Errorf("it offers %+v", offer)
	}
	switched := report.Result{Node: "web", Verdict: verdict.Switched, HostChanged: verdict.Yes}
	if offer := offerUndo(out, pipeline.Apply, job.GoalSwitch, []report.Result{switched, lost}); offer == nil || !slices.Equal(offer.Nodes, []string{"web"}) {
		t.Errorf("it offers %+v, want only web", offer)
	}
}

func TestAFreezeIsNoReasonToUndoOtherHosts(t *testing.T) {
	out := &output{}
	out.call.Reaches = true
	frozen := report.Result{Node: "db", Verdict: verdict.Refused, HostChanged: verdict.No, Meaning: advice.FrozenMeaning}
	waiting := report.Result{Node: "app", Verdict: verdict.NotStarted, HostChanged: verdict.No}
	switched := report.Result{Node: "web", Verdict: verdict.Switched, HostChanged: verdict.Yes}
	if offer := offerUndo(out, pipeline.Apply, job.GoalSwitch, []report.Result{frozen, switched, waiting}); offer != nil {
		t.Errorf("it offers %+v", offer)
	}
	degraded := report.Result{Node: "mail", Verdict: verdict.Degraded, HostChanged: verdict.Yes}
	if offer := offerUndo(out, pipeline.Apply, job.GoalSwitch, []report.Result{frozen, switched, degraded}); offer == nil {
		t.Error("another host has failed, but it offers nothing")
	}
}
