package fleet

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestPlanOfAHostThatSaysTooMuch(t *testing.T) {
	tooltest.Slow(t)
	toplevel := hosttest.WriteSystem(t, "new")
	for _, fact := range []string{"open-step", "failed", "list"} {
		synctest.Test(t, func(t *testing.T) {
			s, f, nodes := siteOf(t, toplevel, "loud honest")
			var lines []string
			for i := range 1000 {
				lines = append(lines, fmt.Sprint(fact, " ", i, strings.Repeat("<", 1000))) // JSON has six bytes for each
			}
			s.Nodes["loud"].ExtraFacts = strings.Join(lines, "\n")
			f.Copier.Runner = hosttest.EmptyStore{}
			all := s.plan(t.Context(), f, nodes, nil, deploy.PlanOptions{Fits: planfile.Fits})
			if text, err := json.Marshal(all); err != nil || len(text) > 10_000 || all[0].Verdict != verdict.Refused || all[1].Verdict != "" {
				t.Fatalf("%s: %d bytes, the verdicts %q and %q, error %v", fact, len(text), all[0].Verdict, all[1].Verdict, err)
			}

			s, f, nodes = siteOf(t, toplevel, "loud honest")
			f.Planned = map[string]report.Planned{"loud": all[0], "honest": all[1]}
			results := s.apply(t.Context(), f, nodes, nil)
			if results[1].Verdict != verdict.Switched || results[0].Verdict != verdict.Stale || s.Nodes["loud"].Running == toplevel {
				t.Errorf("%s: the apply ended %q for the honest host and %q for the other", fact, results[1].Verdict, results[0].Verdict)
			}
		})
	}
}

// Where a plan is applied, a probe is repeated after a few seconds. The host has no system until it has built one.
func TestSlowCopyOfAPlanThatTheHostBuilds(t *testing.T) {
	t.Parallel()
	nodes := []nodemap.Node{{Name: "n", Toplevel: storepath.MustParse(hosttest.WriteSystem(t, "new")), DrvPath: storepath.MustParse(hosttest.NewSystem + ".drv"), Deploy: onTarget()}}
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("n").CopyTime = 15 * time.Second
		f := s.fleetWith(func(f *Fleet) { f.BuildThere = &closure.Build{} })
		f.Planned = map[string]report.Planned{"n": s.plan(t.Context(), f, nodes, nil, deploy.PlanOptions{})[0]}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		if r := s.apply(ctx, f, nodes, nil)[0]; r.Verdict != verdict.Switched || strings.Count(s.CallsOf("n"), "copy") != 1 {
			t.Errorf("got %s (%s) after the calls %s", r.Verdict, r.Reason.Whole(), s.CallsOf("n"))
		}
	})
}
