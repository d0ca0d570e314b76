package fleet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// newDatabaseAppStore has an app with its data in a database, because hosts in memory have no files.
func newDatabaseAppStore(t *testing.T) appStore {
	store := newAppStore(t)
	for toplevel := range store.versions {
		file := filepath.Join(toplevel, "etc/systemd/system/app.service")
		text, err := os.ReadFile(file)
		if err == nil {
			err = os.WriteFile(file, append(text, "[Unit]\nAfter=mysql.service\n"...), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return store
}

func TestADowngradeNeedsItsAcceptance(t *testing.T) {
	t.Parallel()
	store := newDatabaseAppStore(t)
	const acceptance = "downgrade:app-2.0"
	run := func(h *appHost, change func(*Fleet)) (r report.Result) {
		h.command("a command", func(f *Fleet, nodes []nodemap.Node) {
			change(f)
			r = h.apply(h.t.Context(), f, nodes, nil)[0]
		})
		return r
	}
	rollback := func(accepted ...string) func(*Fleet) {
		return func(f *Fleet) { f.Rollback, f.Deploy.AcceptDangers = &rollback.Request{}, &accepted }
	}
	offers := func(h *appHost, commands []report.Command) {
		h.t.Helper()
		if len(commands) < 2 || !strings.HasSuffix(commands[len(commands)-1].Line, "--accept-danger "+acceptance) {
			h.fail("expected the acceptance in the last of several commands, got %v", commands)
		}
	}
	runs := func(h *appHost, version int) {
		h.t.Helper()
		if store.versions[h.m.Running] != version || store.versions[h.m.BootEntry] != version {
			h.fail("expected version %d, but the host runs %s and boots %s", version, h.m.Running, h.m.BootEntry)
		}
	}
	for name, c := range map[string]struct {
		autoRollback string
		story        func(*appHost)
	}{
		"after a failed upgrade": {"false", func(h *appHost) {
			offers(h, h.deploy(2, "typo", true, false).Commands)
			offers(h, h.colleague().status().Commands)
			offers(h, run(h, rollback("downgrade:app-3.0")).Commands)
			runs(h, 2)
			run(h, rollback(acceptance))
			runs(h, 1)
		}},
		"a revert, also for the next boot": {"false", func(h *appHost) {
			h.deploy(2, "good", true, false)
			h.wanted = store.system(1, "edited")
			for _, goal := range []job.Goal{job.GoalSwitch, job.GoalBoot, job.GoalTest} {
				if r := run(h, func(f *Fleet) { f.Goal = goal }); r.Verdict != verdict.Refused || r.HostChanged != verdict.No {
					h.fail("expected a refusal of %s", goal)
				}
			}
			runs(h, 2)
		}},
		"an upgrade that was only staged": {"false", func(h *appHost) {
			h.wanted = store.system(2, "good")
			run(h, func(f *Fleet) { f.Goal = job.GoalBoot })
			run(h, rollback())
			runs(h, 1)
		}},
		"an edit": {"false", func(h *appHost) {
			h.deploy(1, "edited", true, false)
			if r := run(h, rollback()); !r.Verdict.Good() {
				h.fail("expected a rollback")
			}
		}},
		"autoRollback": {"true", func(h *appHost) { h.deploy(2, "typo", true, false); runs(h, 1) }},
		"the timer":    {"false", func(h *appHost) { h.deploy(2, "lockout", true, false); runs(h, 1) }},
		"the offer to undo a whole run": {"false", func(h *appHost) {
			h.wanted = store.system(2, "good")
			if r := run(h, func(f *Fleet) { f.Tools.Nodes = []string{"a", "b"} }); danger.Acceptances(r.Losses) != acceptance {
				h.fail("got the losses %v", r.Losses)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { c.story(newAppHost(t, store, c.autoRollback)) })
		})
	}
}
