package pipeline

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestNoForecastAboveAPlan(t *testing.T) {
	last := history.Run{Head: history.Head{Goal: "switch"}, Results: []report.Result{{Node: "web", HostChanged: verdict.Yes}}}
	var p Pipeline
	p.Job.Goal = job.GoalSwitch
	p.Nodes = []nodemap.Node{{Name: "web"}, {Name: "db"}}
	p.Past.History = History{runs: slices.Values([]history.Run{last})}
	for _, showsPlan := range []bool{false, true} {
		p.Ask.ShowsPlan = func() bool { return showsPlan }
		if got := p.guessChanges(); (got == nil) != showsPlan {
			t.Errorf("shows a plan: %v; got %q", showsPlan, got)
		}
	}
}
