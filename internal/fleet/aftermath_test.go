package fleet

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func (h *appHost) expectRuns(version int, edit string) {
	h.t.Helper()
	if h.m.Running != h.store.system(version, edit) {
		h.fail("the host runs %s", short(h.m.Running))
	}
}

// expect checks that a text has each part, or lacks it if the part begins with "!".
func (h *appHost) expect(text string, parts ...string) {
	h.t.Helper()
	for _, part := range parts {
		if part, lacks := strings.CutPrefix(part, "!"); strings.Contains(text, part) == lacks {
			h.fail("wrong about %q:\n%s", part, text)
		}
	}
}

// attempt deploys after a change of the fleet or the node, and expects nothing of the result.
func (h *appHost) attempt(version int, edit string, change func(*Fleet, *nodemap.Node)) (r report.Result) {
	h.wanted = h.store.system(version, edit)
	h.command("deploy "+short(h.wanted), func(f *Fleet, nodes []nodemap.Node) {
		change(f, &nodes[0])
		r = h.apply(h.t.Context(), f, nodes, nil)[0]
	})
	return r
}

// test deploys a healthy system with --goal test.
func (h *appHost) test(version int, edit string) {
	h.m.Checks["health"] = true
	r := h.attempt(version, edit, func(f *Fleet, _ *nodemap.Node) { f.Goal = job.GoalTest })
	h.warned = fmt.Sprint(r.Notes.Whole())
}

func TestAfterAFailure(t *testing.T) {
	t.Parallel()
	store := newAppStore(t)
	const stays, keepsUpgrades = "false", nodemap.UnlessUpgraded
	for name, c := range map[string]struct {
		autoRollback string
		play         func(*appHost)
	}{
		"a failed check, and a rollback that fails it too": {stays, func(h *appHost) {
			h.expect(h.deploy(1, "edited", false, false).Next, `must also pass the step "health"`)
			h.expect(h.status(), "--to 7", "!deploy-ssh apply")
			h.attempt(1, "good", func(f *Fleet, _ *nodemap.Node) { f.Rollback = &rollback.Request{} })
			h.expect(h.status(), "!deploy-ssh rollback")
			h.m.Checks["health"] = true
			h.expect(h.status(), "!broken")
		}},
		"a check that passes by now gets its retry": {stays, func(h *appHost) {
			h.deploy(1, "edited", false, false)
			h.m.Checks["health"] = true
			h.expect(h.status(), "working again: health", "[{deploy deploy-ssh apply")
		}},
		"a test is only drift": {stays, func(h *appHost) {
			h.m.Checks["health"] = true
			h.attempt(1, "edited", func(f *Fleet, _ *nodemap.Node) { f.Goal = job.GoalTest })
			h.expect(h.status(), "drifted", "!broken")
		}},
		"a failed boot loader outlasts an edit and a reboot": {stays, func(h *appHost) {
			h.m.Checks["health"], h.m.LoaderFails = true, true
			h.attempt(1, "edited", func(*Fleet, *nodemap.Node) {})
			h.wanted = store.system(2, "good")
			h.expect(h.status(), "broken the last boot loader update failed", "boot.log", "deploy-ssh plan", "!deploy-ssh apply")
			h.reboot()
			h.expect(h.status(), "broken the last boot loader update failed")
		}},
		"a reboot's downgrade is named until a good deploy": {stays, func(h *appHost) {
			h.deploy(2, "snippet", true, false)
			h.reboot()
			h.deploy(1, "lockout", true, false)
			h.expect(h.status(), "has downgraded app 2.0 → 1.0")
			h.expect(string(h.deploy(1, "good", true, false).Verdict), "unchanged")
			h.expect(h.status(), "!downgrade")
		}},
		"so is one after a test, however often that ran": {stays, func(h *appHost) {
			h.test(2, "good")
			h.test(2, "good")
			h.test(2, "edited")
			h.expect(h.status(), "a reboot would downgrade", "!has downgraded", "!broken")
			h.reboot()
			h.expect(h.status(), "has downgraded app 2.0 → 1.0", "!broken")
			h.expect(string(h.deploy(1, "good", true, false).Verdict), "unchanged")
			h.expect(h.status(), "!downgrade")
		}},
		"a test without an upgrade downgrades nothing": {stays, func(h *appHost) {
			h.test(1, "edited")
			h.reboot()
			h.expect(h.status(), "!downgrade")
		}},
		"nor does one that was finished": {stays, func(h *appHost) {
			h.test(2, "good")
			h.deploy(2, "good", true, false)
			h.reboot()
			h.expect(h.status(), "!downgrade")
		}},
		"a downgrade by the boot menu is named, after a kept upgrade": {keepsUpgrades, func(h *appHost) {
			h.deploy(2, "typo", true, false)
			h.m.BootEntry = store.system(1, "good")
			h.m.Update(h.m.Reboot)
			time.Sleep(time.Minute)
			h.expect(h.status(), "has downgraded app 2.0 → 1.0")
		}},
		"another tool finishes the deploy, and a job fails later": {stays, func(h *appHost) {
			h.deploy(1, "edited", false, false)
			h.m.Update(func() {
				h.m.SetProfile(h.wanted, 0)
				h.m.SetRunning(h.wanted)
				h.m.BootEntry, h.m.Checks["health"] = h.wanted, true
				h.m.FailUnit("backup.service")
			})
			h.expect(h.status(), "systemctl start backup", "!rollback", "!last deploy")
		}},
		"the flake still has what was rolled back": {stays, func(h *appHost) {
			h.deploy(1, "typo", true, false)
			h.rollBack()
			h.expect(h.colleague().status().Next, advice.FixTheFlake)
			h.m.Update(func() { h.m.FailUnit("backup.service") })
			h.expect(h.status(), "!deploy-ssh apply")
			h.wanted = store.system(1, "edited")
			h.expect(h.status(), "deploy-ssh plan", "!deploy-ssh apply", "!rolled back")
		}},
		"a typo after an upgrade downgrades nothing": {keepsUpgrades, func(h *appHost) {
			h.deploy(2, "good", true, false)
			h.expect(h.deploy(2, "typo", true, false).Reason.Whole()+h.status(), "!downgrade")
		}},
		"a failed downgrade is rolled back": {keepsUpgrades, func(h *appHost) {
			h.deploy(2, "good", true, false)
			h.deploy(1, "typo", true, false)
			h.expectRuns(2, "good")
		}},
		"unless only a check has failed": {keepsUpgrades, func(h *appHost) {
			h.deploy(2, "good", true, false)
			h.deploy(1, "edited", false, false)
			h.expectRuns(1, "edited")
		}},
		"or the host ran a failed upgrade": {keepsUpgrades, func(h *appHost) {
			h.deploy(3, "typo", true, false)
			h.deploy(2, "typo", true, false)
			h.expectRuns(2, "typo")
		}},
		"a finished backup is done": {keepsUpgrades, func(h *appHost) {
			h.deploy(2, "typo", true, false)
			h.expect(h.warned+h.status(), "backup steps that ran", "!unfinished")
			h.wanted = store.system(2, "good")
			h.expect(fmt.Sprint(h.colleague().plan(nil).RunsAlready), "app 1.0 → 2.0")
		}},
		"a backup blocks the repair": {keepsUpgrades, func(h *appHost) {
			failingBackup := func(_ *Fleet, n *nodemap.Node) { n.Before[0].Run = hosttest.ParseSteps("backup-")[0].Run }
			h.expect(fmt.Sprint(h.attempt(2, "good", failingBackup).Commands), "!--no-steps")
			h.deploy(2, "typo", true, false)
			r := h.attempt(3, "good", failingBackup)
			h.expect(r.Next+r.Commands[len(r.Commands)-1].Line, `skips "backup", "health"`, "--on a --no-steps")
		}},
		"a kept upgrade gets no boot entry after a failed login": {keepsUpgrades, func(h *appHost) {
			r := h.attempt(2, "typo", func(*Fleet, *nodemap.Node) {
				h.m.Fault = &hosttest.Fault{Kind: hosttest.FaultLockOut, At: "phase switch", Late: true}
			})
			h.expect(r.Reason.Whole()+h.m.BootEntry, "the boot entry stays old, because the test login failed", "good_1")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { c.play(newAppHost(t, store, c.autoRollback)) })
		})
	}
}
