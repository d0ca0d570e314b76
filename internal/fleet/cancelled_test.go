package fleet

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestAnInterruptDoesNotCostAnUpgrade(t *testing.T) {
	t.Parallel()
	store := newAppStore(t)
	for name, c := range map[string]struct {
		version int
		// after is the phase whose end the interrupt follows. Without one, it comes during the switch.
		after                          report.PhaseName
		goal                           job.Goal
		locksOut, tellsHost, getsEntry bool
		// rotates adds a secret of our own. Without after, the interrupt then comes during its restarts.
		rotates bool
	}{
		"in the switch":              {version: 2, tellsHost: true},
		"in the switch of an edit":   {version: 1},
		"in the switch of a test":    {version: 2, goal: job.GoalTest},
		"after the test login":       {version: 2, after: report.Switch, getsEntry: true},
		"after the health check":     {version: 2, after: report.After, getsEntry: true},
		"just before the boot entry": {version: 2, after: report.Review, getsEntry: true},
		"after that of an edit":      {version: 1, after: report.Switch},
		"after that of a test":       {version: 2, after: report.Switch, goal: job.GoalTest},
		"and then nobody can log in": {version: 2, after: report.Switch, locksOut: true},
		"during our restarts":        {version: 2, rotates: true},
		"after our restarts":         {version: 2, rotates: true, after: report.Restart, getsEntry: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newAppHost(t, store, "false")
				h.wanted = store.system(c.version, "edited")
				h.m.Update(func() { h.m.Checks["health"] = true })
				if c.after == "" {
					h.m.Fault = &hosttest.Fault{Kind: hosttest.FaultInterrupt, At: "test", Late: true}
					if c.rotates {
						h.m.Fault.At = "settle"
					}
				}
				var end verdict.Verdict
				said := h.command("interrupted deploy", func(f *Fleet, nodes []nodemap.Node) {
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					h.Interrupt = cancel
					emit := f.Emit
					f.Emit = func(r report.Record) {
						emit(r)
						if r.Phase != nil && r.Phase.Name == c.after {
							h.m.Update(func() { h.m.LockedOut = c.locksOut })
							cancel()
						}
					}
					if c.rotates {
						h.m.Update(func() { h.m.SecretStates = hosttest.ParseSecrets("used:changed") })
						owner, v := hosttest.NodeWithSecrets(h.wanted, h.m.SecretStates)
						nodes[0].Secrets, f.Vault = owner.Secrets, v
					}
					if c.goal != "" {
						f.Goal = c.goal
					}
					end = h.apply(ctx, f, nodes, nil)[0].Verdict
				})
				told := slices.Contains(h.NodeCalls["a"], "leave")
				switch {
				case end.Good():
					h.fail("the interrupt came too late")
				case told != c.tellsHost, told != strings.Contains(said, "the host keeps the upgrade of app 1.0 → 2.0"):
					h.fail("the host was told: %t", told)
				case (h.m.BootEntry == h.wanted) != c.getsEntry, c.getsEntry != strings.Contains(said, "has its boot entry"):
					h.fail("the host boots %s", short(h.m.BootEntry))
				case c.getsEntry && (end == verdict.Unfinalized || strings.Contains(strings.Join(h.m.Changes, ""), `"fail`)):
					h.fail("the upgrade counts as failed or unfinalized")
				case c.getsEntry && !c.rotates && !h.deploy(c.version, "edited", true, false).Verdict.Good():
					h.fail("the next deploy doesn't finish it")
				}
			})
		})
	}
}
