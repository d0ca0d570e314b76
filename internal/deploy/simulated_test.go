package deploy

import (
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/question"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// simulatedWorker returns a worker whose host is the site's node of that name. Close its session when you are done.
func simulatedWorker(site *hosttest.Site, options job.Options, node nodemap.Node, send func(report.Record)) *Worker {
	tools := &Tools{
		Copy:  site.Copy,
		Ask:   func(a question.Asker) Asker { return site.Asker(a) },
		Act:   func(a action.Actor) Actor { return site.Actor(a) },
		Place: func(n nodemap.Node, set *placement.Set) Placer { return site.Placer(n, set) },
	}
	tools.Copier.Runner = hosttest.EmptyStore{}
	target := session.Target{Node: node, FirstTry: true, Patience: options.Limits.Reconnect}
	return New(job.New(options, node, false), session.Rules{Open: site.Connect}.Sessions(target)[0], tools, nil, send)
}

// stoppingGates let all phases begin, except the one with this name.
type stoppingGates struct {
	worker *Worker
	stopAt report.PhaseName
}

func (g stoppingGates) Before(phase job.Phase) (stop string) {
	if phase.Name == g.stopAt {
		return "the test stops it"
	}
	return ""
}

func (g stoppingGates) After(job.Phase) { g.worker.Publish() }

func TestDeployToASimulatedHost(t *testing.T) {
	const old = "/old"
	target := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name        string
		flaw        hosttest.Flaw
		stopAt      report.PhaseName
		want        verdict.Verdict
		runs, boots string
	}{
		{name: "a good system", want: verdict.Switched, runs: target, boots: target},
		{name: "a system that locks us out", flaw: hosttest.FlawLocksOut, want: verdict.RolledBack, runs: old, boots: old},
		{name: "a stop before the switch", stopAt: job.Switch.Name, want: verdict.NotStarted, runs: old, boots: old},
		{name: "a stop before the boot entry", stopAt: job.Finalize.Name, want: verdict.Unfinalized, runs: target, boots: old},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				site := hosttest.NewSite(t)
				web := site.Add("web")
				web.Flaws = map[string]hosttest.Flaw{target: tt.flaw}
				node := nodemap.Node{Name: "web", Toplevel: storepath.MustParse(target)}
				options := job.Options{Goal: job.GoalSwitch, Limits: job.DefaultLimits()}

				var result report.Result
				site.Check(options, []nodemap.Node{node}, func(send func(report.Record)) {
					w := simulatedWorker(site, options, node, send)
					defer w.Session.Close()
					result = w.Deploy(t.Context(), stoppingGates{w, tt.stopAt})
					send(report.Record{Result: &result})
				})
				if result.Verdict != tt.want {
					t.Errorf("got %s (%s), want %s", result.Verdict, result.Reason.Whole(), tt.want)
				}
				if web.Running != tt.runs || web.BootEntry != tt.boots {
					t.Errorf("the host runs %s and boots %s, want %s and %s", web.Running, web.BootEntry, tt.runs, tt.boots)
				}
			})
		})
	}
}
