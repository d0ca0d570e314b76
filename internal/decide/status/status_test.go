package status

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

const (
	oldest    = "/nix/store/00000000000000000000000000000001-oldest"
	oldSystem = "/nix/store/00000000000000000000000000000002-old"
	newSystem = "/nix/store/00000000000000000000000000000003-new"
	newHome   = "/nix/store/00000000000000000000000000000004-home"
	app       = "app.service"
)

// change edits the readings of a host that runs and boots the flake's system as generation 3.
type change func(r *Readings, h *host.Host)

func all(changes ...change) change {
	return func(r *Readings, h *host.Host) {
		for _, c := range changes {
			c(r, h)
		}
	}
}

func readingsOf(c change) Readings {
	r := Readings{Plan: &job.Plan{}, KnowsAllSecrets: true}
	r.Node = nodemap.Node{Name: "web", Toplevel: storepath.MustParse(newSystem)}
	h := host.New()
	h.Running, h.Booted, h.Profile, h.BootEntry = newSystem, newSystem, newSystem, newSystem
	h.Loader, h.Generation, h.BootID, h.UID = "grub", 3, "boot", 0
	h.Generations = []host.Generation{{Number: 1, System: oldest}, {Number: 2, System: oldSystem}, {Number: 3, System: newSystem}}
	c(&r, &h)
	r.Plan.Node, r.Plan.Host, r.Plan.Assessment = r.Node, h, verdict.Assess(h, r.Node.Ignores)
	return r
}

var call = advice.Call{Verb: "status", Reaches: true, Bare: func(string) bool { return true }}

// text has all that a status says, a part on each line.
func text(s report.Status) string {
	var lines []string
	for _, f := range s.Findings {
		lines = append(lines, strings.TrimSuffix(fmt.Sprintf("%s: %s > %s", f.Condition, f.Text, f.Quote), " > "))
	}
	for _, d := range s.Drift {
		lines = append(lines, "drift: "+d)
	}
	for _, note := range s.Notes {
		lines = append(lines, "note: "+note)
	}
	if s.Next != "" {
		lines = append(lines, "next: "+s.Next)
	}
	for _, c := range s.Commands {
		lines = append(lines, c.Line)
	}
	return "^" + strings.Join(lines, "\n") + "$"
}

func bootsOld(_ *Readings, h *host.Host) {
	h.Booted, h.Profile, h.BootEntry, h.Generation = oldSystem, oldSystem, oldSystem, 2
	h.Generations = h.Generations[:2]
}

func runsOld(r *Readings, h *host.Host) {
	bootsOld(r, h)
	h.Running = oldSystem
}

// tried adds the history's line about the activation of the new system by the deploy d.
func tried(_ *Readings, h *host.Host) {
	before := host.Snapshot{BootID: "boot", Running: oldSystem, Booted: oldSystem, Profile: oldSystem, Generation: 2}
	h.Changes = append(h.Changes, host.Change{Step: host.ChangeActivates, Generation: 2, Deploy: "d", System: newSystem, Before: before})
}

func unproven(_ *Readings, h *host.Host) {
	h.Unproven = &host.Activation{Before: oldSystem, Systems: []string{newSystem}}
}

func remembers(f host.Failure) change {
	return func(_ *Readings, h *host.Host) { h.Failure = new(f) }
}

func fails(units ...string) change      { return func(_ *Readings, h *host.Host) { h.FailedUnits = units } }
func crashes(units ...string) change    { return func(_ *Readings, h *host.Host) { h.Restarting = units } }
func runs(runs ...host.Run) change      { return func(_ *Readings, h *host.Host) { h.Runs = runs } }
func units(us ...host.Unit) change      { return func(_ *Readings, h *host.Host) { h.Units = us } }
func held(_ *Readings, h *host.Host)    { h.Hold = &host.Hold{Run: "r"} }
func open(_ *Readings, h *host.Host)    { h.OpenSteps = []host.OpenStep{{Name: "drain", Run: "r"}} }
func ignored(r *Readings, _ *host.Host) { r.Node.IgnoreUnits = []string{"app.*"} }
func noEval(r *Readings, _ *host.Host)  { r.Node.Toplevel = storepath.Path{} }

func pending(parts ...string) change {
	return func(_ *Readings, h *host.Host) { h.RebootPending = parts }
}

func logged(unit string) change {
	return func(r *Readings, _ *host.Host) {
		r.Journal = append(r.Journal, diagnosis.Failure{Unit: unit, Text: unit + " failed", Excerpt: diagnosis.Excerpt{Lines: []string{"no database", "bye"}}})
	}
}

func beside(item drift.Item) change {
	return func(r *Readings, _ *host.Host) { r.Beside = append(r.Beside, drift.Part{Items: []drift.Item{item}}) }
}

func secret(state host.SecretState) change {
	return all(beside(drift.Item{Secret: "key", State: drift.Differs, ClosedBy: drift.Apply}), func(_ *Readings, h *host.Host) {
		h.Secrets = []host.Secret{{Name: "key", State: state}}
	})
}

func line(c host.Change) change {
	return func(_ *Readings, h *host.Host) {
		c.Generation, c.System, c.Before = h.Generation, h.Running, verdict.SystemSnapshot(*h)
		h.Changes = append(h.Changes, c)
	}
}

func home(has host.Profile) change {
	return func(r *Readings, h *host.Host) {
		r.Node.Profiles = []nodemap.Profile{{Name: "home", Package: storepath.MustParse(newHome)}}
		has.Name, has.Running, has.Starts = "home", has.Package, has.Package
		h.Profiles = []host.Profile{has}
	}
}

func bootDanger(kind danger.Kind) change {
	return func(r *Readings, h *host.Host) {
		h.Booted = oldSystem
		r.Boot.Dangers = []danger.Danger{{Name: "missing-device", Kind: kind, Text: "no disk"}}
	}
}

var (
	// failedDeploy has left the new system running, and the old one as the default.
	failedDeploy = all(bootsOld, tried, unproven, remembers(host.Failure{System: newSystem, NewSystem: true, Verdict: "degraded", Units: []string{app}}))
	timerFired   = runs(host.Run{ID: "d", Name: "test", State: "ended", ExitStatus: "0", System: newSystem}, host.Run{ID: "d", Name: "back", State: "ended", ExitStatus: "0", System: oldSystem})
	keptSecrets  = line(host.Change{Step: host.ChangeKeeps, Purpose: host.ForFailure, Deploy: "2"})
	downgrade    = []upgrade.Upgrade{{Service: "app", Program: "app", Before: "3", After: "2", Downgrade: true}}
	editedMotd   = drift.Item{Step: "motd", File: "/etc/motd", State: drift.Differs, Changes: []match.Difference{{From: steps.OtherContent}}, ClosedBy: drift.Apply}
	failedCheck  = beside(drift.Item{Step: "healthy", State: drift.Differs, Saw: "HTTP 502"})
)

const deploy, plan, rollback = "deploy-ssh apply web", "deploy-ssh plan web", "deploy-ssh rollback web --to 2"

// situation is a host, and what its status should say.
type situation struct {
	name string
	host change
	want report.Condition
	// parts must be in the status's text, which begins with ^ and ends with $, unless they begin with "!".
	parts []string
}

func TestJudge(t *testing.T) {
	judgeAll(t, []situation{
		{"up to date", all(), report.Fine, []string{"^$"}},
		{"without an evaluation", all(runsOld, noEval), report.Fine, []string{"^$"}},
		{"an old system", runsOld, report.Outdated, []string{"^outdated: runs old", "boots another", "!next", plan + "$"}},
		{"a new kernel", pending("kernel"), report.AwaitsReboot, []string{"^needs-reboot: new kernel$"}},
		{"after apply boot", func(_ *Readings, h *host.Host) { h.Running, h.Booted, h.LinkOrder.Staged = oldSystem, oldSystem, true }, report.AwaitsReboot, []string{"starts at the next boot"}},
		{"after apply test", all(bootsOld, tried, pending("kernel")), report.Drifted, []string{"^drifted: a reboot starts generation 2", "!kernel"}},
		{"a specialisation", func(_ *Readings, h *host.Host) {
			h.Running, h.Base, h.Specialisation, h.Valid = "/gpu", newSystem, "gpu", true
			h.Specialisations = []host.Specialisation{{Base: newSystem, Name: "gpu", System: "/gpu"}}
		}, report.Fine, []string{`^fine: runs the specialisation "gpu"$`}},
		{"an edited file", beside(drift.Item{Step: "motd", File: "/etc/motd", State: drift.Differs, ClosedBy: drift.Apply}), report.Drifted, []string{"out of date: /etc/motd", "drift: "}},
		{"unread secrets", func(r *Readings, h *host.Host) { r.SecretsUnread, h.SecretFacts.Missing = true, []string{"/key"} }, report.Unchecked, []string{"were not compared", "the host lacks /key"}},
		{"only unread secrets", func(r *Readings, _ *host.Host) { r.SecretsUnread = true }, report.Unchecked, []string{"were not compared", "!lacks"}},
		{"undeclared secrets", func(_ *Readings, h *host.Host) { h.Needs.Missing = []string{"key"} }, report.Broken, []string{"key"}},

		{"a failed unit", fails(app), report.Broken, []string{"^broken: failed: app.service\n", "logs web -u app", "reset-failed app; systemctl start app'$", "!" + deploy, "!rollback"}},
		{"its cause", all(fails("a.service", app), logged(app)), report.Broken, []string{"^broken: app.service failed > no database\nbye\nbroken: failed: a.service\n"}},
		{"its remedy", all(fails(app), logged(app), func(r *Readings, _ *host.Host) {
			r.Journal[0].Remedy = "add the host's key"
		}),
			report.Broken, []string{"note: add the host's key"}},
		{"a failed unit on an old system", all(runsOld, fails(app)), report.Broken, []string{"^broken: failed", plan, "!" + deploy}},
		{"an ignored unit", all(fails(app), ignored), report.Fine, []string{"^fine: failed, but ignored: app.service$"}},
		{"a transient unit", all(fails(app), units(host.Unit{Name: app, Transient: true})), report.Fine, []string{"^fine: failed, but transient: app.service$"}},
		{"a transient unit beside a failed one", all(fails(app, "probe.service"), units(host.Unit{Name: "probe.service", Transient: true})), report.Broken, []string{"start app'", "!-u probe"}},
		{"a stopped unit", units(host.Unit{Name: app, Stopped: true, Active: "inactive"}), report.Fine, []string{"stopped, maybe on purpose: app.service", "!systemctl"}},
		{"one that may need a failed unit", all(failedDeploy, fails(app), units(host.Unit{Name: "job.service", Stopped: true, Active: "inactive"})), report.Broken, []string{"purpose: job.service", "!systemctl"}},
		{"unread units", func(_ *Readings, h *host.Host) { h.UnitsUnread = "no bus" }, report.Broken, []string{"can't list its units", "!next", "logs web -b"}},
		{"a unit in a container", fails("db/" + app), report.Broken, []string{"journalctl -M db -n 50 -u app.service", "systemctl -M db reset-failed app; systemctl -M db start app"}},

		{"a crash", crashes(app), report.Restarting, []string{"^restarting: just restarted after a crash: app.service\ndeploy-ssh logs web -u app$"}},
		{"its cause, too", all(crashes(app), logged(app)), report.Restarting, []string{"^restarting: app.service just restarted after a crash > no database\nbye\ndeploy-ssh"}},
		{"an ignored crash", all(crashes(app), ignored), report.Fine, []string{"^$"}},
		{"a crash loop since the deploy", all(failedDeploy, crashes(app), logged(app)), report.Broken, []string{"^broken: app.service keeps failing since the last deploy > no database", "-u app", rollback, "!" + deploy, "!last deploy failed"}},
		{"one without a journal", all(failedDeploy, crashes(app)), report.Broken, []string{"^broken: keeps failing since the last deploy: app.service", "!" + deploy}},
		{"one whose deployer has died", all(bootsOld, tried, unproven, crashes(app)), report.Broken, []string{"keeps failing", "!" + deploy}},
		{"one that is older than the deploy", all(bootsOld, tried, unproven, crashes(app), func(_ *Readings, h *host.Host) { h.Unproven.FailedBefore = []string{app} }),
			report.Broken, []string{"^broken: the last deploy did not finish", "just restarted", deploy}},
		{"a failed deploy that works by now", failedDeploy, report.Broken, []string{"but working again: app.service", "!next", deploy + "\n" + rollback}},
		{"one that still fails after a reboot", all(tried, remembers(host.Failure{System: newSystem, NewSystem: true, Verdict: "degraded", Units: []string{app}}), fails(app)),
			report.Broken, []string{rollback, "!" + deploy, "!systemctl"}},
		{"one that failed in its watch", all(tried, fails(app), line(host.Change{Step: host.ChangeKeeps, Purpose: host.ForWatch, Deploy: "d", Watch: &host.WatchRecord{State: host.WatchFailed, Units: []string{app}}})),
			report.Broken, []string{"deploy-ssh generations", "!" + deploy}},
		{"another system in the flake", all(failedDeploy, fails(app), func(r *Readings, _ *host.Host) { r.Node.Toplevel = storepath.MustParse(newHome) }), report.Broken, []string{rollback, plan, "!" + deploy}},
		{"a secret that fails", all(fails(app), secret(host.SecretUnproven), func(_ *Readings, h *host.Host) { h.SecretsOpen, h.SecretUnits = true, []string{app} }), report.Broken, []string{"!" + deploy}},
		{"a corrected secret", all(failedDeploy, fails(app), secret(host.SecretChanged)), report.Broken, []string{plan, "!" + deploy}},
		{"a missing secret", all(fails(app), secret(host.SecretMissing)), report.Broken, []string{"^broken: lacks secrets: key", "deploy-ssh secrets web", "!" + deploy}},

		{"a failed check", failedCheck, report.Broken, []string{"^broken: check fails: healthy > HTTP 502\n", "!" + deploy}},
		{"one that failed the deploy", all(bootsOld, tried, unproven, open, failedCheck), report.Broken, []string{"^broken: check fails: healthy", rollback, "!" + deploy}},
		{"one without an answer", all(bootsOld, tried, unproven, beside(drift.Item{Step: "healthy", State: drift.Unread, Saw: "timed out"})), report.Broken, []string{"^broken: can't check: healthy > timed out", "!" + deploy}},
		{"an edited file beside a failed unit", all(fails(app), beside(editedMotd)), report.Broken, []string{plan, "!" + deploy}},
		{"open steps", open, report.Broken, []string{"unfinished steps: drain", deploy}},
		{"open steps of a live deploy", all(open, held, fails(app)), report.Deploying, []string{"^deploying: the deploy r is under way", "drift: a deploy is under way", "!deploy-ssh", "!unfinished"}},
		{"open steps of a killed deploy", all(open, held, func(r *Readings, _ *host.Host) { r.Plan.Orphaned = true }), report.Broken, []string{"unfinished steps: drain"}},
		{"a waiting timer", all(runs(host.Run{ID: "d", Name: "back", State: "waiting"}), func(_ *Readings, h *host.Host) { h.TimerLeft = 20 }), report.Deploying, []string{"will roll back in about 20s,"}},
		{"a confirmed timer", runs(host.Run{ID: "d", Name: "back", State: "confirmed"}), report.Fine, []string{"^$"}},
		{"a locked host", all(runsOld, tried, runs(host.Run{ID: "d", Name: "test", State: "ended", ExitStatus: "75", System: newSystem})), report.Outdated, []string{"found the host locked", "!" + deploy}},
		{"a refusal", all(runsOld, tried, runs(host.Run{ID: "d", Name: "test", State: "ended", ExitStatus: "1", System: newSystem})), report.Outdated, []string{"!locked", "!next"}},

		{"a failed boot loader", func(_ *Readings, h *host.Host) { h.UnmadeEntry = newSystem }, report.Broken, []string{"^broken: the last boot loader update failed\n", "drift: the last boot loader", deploy}},
		{"an unreadable boot entry", func(_ *Readings, h *host.Host) { h.Loader, h.BootEntry = "", "" }, report.Fine, []string{"^$"}},
		{"a default that may not boot", bootDanger(danger.Boot), report.Broken, []string{"don't reboot: no disk [missing-device]", "Replace the default", "!" + deploy}},
		{"an accepted danger", all(bootDanger(danger.Boot), fails(app), func(r *Readings, _ *host.Host) { r.Plan.Settings.AcceptDangers = &[]string{"missing-device"} }), report.Broken, []string{"fine: accepted danger", "!Replace"}},
		{"a default that was passed over", func(_ *Readings, h *host.Host) {
			h.Running, h.Booted, h.LinkOrder.SinceBoot = oldSystem, oldSystem, true
		}, report.Broken, []string{"booted an older system instead of its default, generation 3", rollback}},

		{"a driver", all(failedDeploy, fails(app), pending("kernel")), report.Broken, []string{"kernel", deploy + " --reboot$"}},
		{"one of new modules", all(failedDeploy, fails(app), pending("kernel-modules")), report.Broken, []string{"--reboot$"}},
		{"only a new initrd", all(failedDeploy, fails(app), pending("initrd")), report.Broken, []string{"!--reboot"}},
		{"the kernel of another system", all(runsOld, fails(app), pending("kernel")), report.Broken, []string{"!--reboot"}},

		{"a rollback would downgrade", all(failedDeploy, fails(app), func(r *Readings, _ *host.Host) { r.Downgrades.ByRollback = downgrade }), report.Broken, []string{"note: a rollback would downgrade app 3 → 2", advice.MindTheData, rollback}},
		{"a reboot would", all(failedDeploy, fails(app), func(r *Readings, _ *host.Host) { r.Downgrades.ByReboot = downgrade }), report.Broken, []string{"a reboot would downgrade app 3 → 2", rollback, "!" + deploy}},
		{"the timer has", func(r *Readings, _ *host.Host) { r.Downgrades.Made = downgrade }, report.Fine, []string{"the rollback of the last deploy has downgraded app 3 → 2"}},
		{"an older version fails", all(failedRollback, remembers(host.Failure{System: oldSystem, Verdict: "degraded", Units: []string{app}, FailedDowngrades: []string{"app 3 → 2"}})),
			report.Broken, []string{"downgraded app 3 → 2", "backup", "!deploy-ssh rollback", "!" + deploy, "!revert"}},
		{"it still fails after a reboot and a deploy", all(fails(app), func(_ *Readings, h *host.Host) {
			h.Stranded = &host.Stranded{System: newSystem, Services: map[string]string{app: "app 3 → 2"}}
		}), report.Broken, []string{"since the host downgraded app 3 → 2.", "backup", "!deploy-ssh rollback"}},
		{"it fails after a return that no deploy has seen", all(fails(app), func(r *Readings, h *host.Host) {
			h.Tried = []string{oldSystem}
			r.Downgrades.Made = []upgrade.Upgrade{{Service: "app", Program: "app", Before: "3", After: "2", Major: true, Downgrade: true}}
		}), report.Broken, []string{"returning to this system has downgraded app 3 → 2", "backup", "!deploy-ssh rollback"}},
		{"an older setting fails", all(failedRollback, remembers(host.Failure{System: oldSystem, Verdict: "degraded", Units: []string{app}})), report.Broken, []string{"rollback web --to 1"}},
		{"an older version fails after an automatic rollback", all(runsOld, tried, unproven, fails(app), remembers(host.Failure{System: newSystem, Verdict: string(verdict.WentBack), Downgrades: map[string][]string{oldSystem: {"app 3 → 2"}}})),
			report.Broken, []string{"since the host downgraded app 3 → 2.", "!deploy-ssh rollback"}},
		{"an older version works", all(runsOld, tried, remembers(host.Failure{System: newSystem, Verdict: string(verdict.WentBack), Downgrades: map[string][]string{oldSystem: {"app 3 → 2"}}})),
			report.Outdated, []string{"has downgraded app 3 → 2", "next: " + advice.FixTheFlake, "!backup", "!" + advice.BootsRejected}},
		{"the failed system is staged again", all(staged, tried, remembers(host.Failure{System: newSystem, Verdict: string(verdict.WentBack)})),
			report.AwaitsReboot, []string{advice.FixTheFlake + " " + advice.BootsRejected}},
		{"a rollback has locked us out", all(failedDeploy, fails(app), remembers(host.Failure{System: oldSystem, Verdict: string(verdict.RolledBack)})), report.Broken, []string{"No login confirmed generation 2", "!deploy-ssh rollback"}},

		{"a lock-out", all(runsOld, tried, remembers(host.Failure{System: newSystem, Verdict: string(verdict.RolledBack)})), report.Outdated, []string{"next: No login confirmed", "!revert"}},
		{"a timer without a deployer", all(runsOld, tried, timerFired), report.Outdated, []string{"next: No login confirmed", "note: the host rolled back"}},
		{"a timer and a reboot", all(runsOld, tried, func(_ *Readings, h *host.Host) { h.Rescue.Run = "d" }), report.Outdated, []string{"next: No login confirmed"}},
		{"emergency mode", all(runsOld, tried, func(_ *Readings, h *host.Host) { h.Rescue = host.Rescue{Run: "d", Emergency: true} }), report.Outdated, []string{advice.FixTheFlake}},
		{"a stuck switch", all(runsOld, tried, func(_ *Readings, h *host.Host) { h.Rescue = host.Rescue{Run: "d", Stuck: true} }), report.Outdated, []string{advice.FixTheFlake}},
		{"the rescue of another deploy", all(runsOld, tried, func(_ *Readings, h *host.Host) { h.Rescue = host.Rescue{Run: "c", Stuck: true} }), report.Outdated, []string{"!next"}},
		{"a lock-out and a failed unit", all(runsOld, tried, timerFired, fails(app)), report.Broken, []string{"No login confirmed", "!" + deploy}},
		{"a lock-out and a changed flake", all(runsOld, tried, timerFired, func(r *Readings, _ *host.Host) { r.Node.Toplevel = storepath.MustParse(newHome) }), report.Outdated, []string{"!next"}},
		{"a restored secret", all(keptSecrets, secret(host.SecretChanged)), report.Drifted, []string{"next: The host has rolled back its last change of secrets", "corrected key"}},
		{"one that a rollback has restored", all(line(host.Change{Step: host.ChangeActivates, Purpose: host.ForRollback, Deploy: "2"}), secret(host.SecretChanged)), report.Drifted, []string{"corrected key"}},
		{"one that the timer has restored", all(runs(host.Run{ID: "d", Name: "back", State: "ended", ExitStatus: "0", System: newSystem}), secret(host.SecretChanged)), report.Drifted, []string{"corrected key"}},
		{"a restored secret and a failed unit", all(keptSecrets, secret(host.SecretChanged), fails(app)), report.Broken, []string{"corrected key", "!" + deploy}},
		{"a reverted secret", all(keptSecrets, func(_ *Readings, h *host.Host) { h.Secrets = []host.Secret{{Name: "key", State: host.SecretSame}} }), report.Fine, []string{"^$"}},
		{"a secret after a good rotation", all(keptSecrets, secret(host.SecretChanged), func(_ *Readings, h *host.Host) { h.SecretFacts.Rotations = []host.Change{{Deploy: "3"}} }), report.Drifted, []string{"!next"}},
		{"a new secret", secret(host.SecretChanged), report.Drifted, []string{"out of date: secret key", "!next"}},

		{"a profile", home(host.Profile{Package: newHome}), report.Fine, []string{"^$"}},
		{"an outdated profile", home(host.Profile{Package: "/home", Generation: 1}), report.Outdated, []string{"home is outdated", "!next"}},
		{"a failed profile", home(host.Profile{Package: newHome, Run: &host.ProfileRun{State: "ended", Status: "1", Package: newHome}}), report.Broken, []string{"may be partly activated", deploy}},
		{"a busy profile", home(host.Profile{Package: newHome, Run: &host.ProfileRun{State: "running"}}), report.Deploying, []string{"home is being activated"}},
		{"a restored profile", home(host.Profile{Package: "/home", Run: &host.ProfileRun{State: "ended", Status: "1", Back: "0", Package: newHome}}), report.Outdated, []string{"next: Your flake still has the version of home"}},
		{"another package was restored", home(host.Profile{Package: "/home", Run: &host.ProfileRun{State: "ended", Status: "1", Back: "0", Package: "/other"}}), report.Outdated, []string{"!next"}},
		{"a rollback of a profile", all(home(host.Profile{Package: "/home", Generation: 1}), func(r *Readings, _ *host.Host) {
			r.ProfileHistories.Profiles = []host.Profile{{
				Name: "home", Package: "/home", Generation: 1, Generations: []host.Generation{{Number: 1, System: "/home"}, {Number: 2, System: newHome}},
				Changes: []host.Change{{Step: host.ChangeSetsDefault, Generation: 1, System: "/home", Purpose: host.ForRollback, Before: host.Snapshot{Running: newHome, Profile: newHome, Generation: 2}}},
			}}
		}), report.Outdated, []string{"next: Your flake still has the version of home"}},
	})
}

func judgeAll(t *testing.T, situations []situation) {
	t.Helper()
	for _, tt := range situations {
		r := readingsOf(tt.host)
		tt.check(t, Judge(r, call))
		if !reflect.DeepEqual(r, readingsOf(tt.host)) {
			t.Errorf("%s: the judge has edited the readings", tt.name)
		}
	}
}

func (tt situation) check(t *testing.T, s report.Status) {
	t.Helper()
	got := text(s)
	if s.Condition != tt.want {
		t.Errorf("%s: expected %s, got %s\n%s", tt.name, tt.want, s.Condition, got)
	}
	for _, part := range tt.parts {
		if part, isForbidden := strings.CutPrefix(part, "!"); strings.Contains(got, part) == isForbidden {
			t.Errorf("%s: wrong about %q\n%s", tt.name, part, got)
		}
	}
}

// failedRollback has gone from the new system to the old one, whose unit fails.
func failedRollback(r *Readings, h *host.Host) {
	before := verdict.SystemSnapshot(*h)
	h.Changes = []host.Change{{Step: host.ChangeActivates, Generation: 3, Deploy: "d", System: oldSystem, Purpose: host.ForRollback, Before: before}}
	h.Running, h.FailedUnits = oldSystem, []string{app}
	h.Unproven = &host.Activation{Before: newSystem, Systems: []string{oldSystem}}
}

func TestAFailedVisitShowsNoReading(t *testing.T) {
	r := readingsOf(all(fails(app), logged(app)))
	r.Verdict, r.Reason, r.Next = verdict.WrongHost, "another machine", "Check the address."
	if s := Judge(r, call); s.Verdict != verdict.WrongHost || s.Reason != "another machine" || s.Running != "" || text(s) != "^next: Check the address.$" {
		t.Errorf("%+v", s)
	}
}

func TestWhichJournalsAreRead(t *testing.T) {
	for _, tt := range []struct {
		name string
		host change
		want []string
	}{
		{"none of a healthy host", all(), nil},
		{"none of ignored units", all(fails(app), ignored), nil},
		{"none if a secret could show", all(fails(app), func(r *Readings, _ *host.Host) { r.KnowsAllSecrets = false }), nil},
		{"none if the host has another value", all(fails(app), secret(host.SecretChanged)), nil},
		{"or one that we lack", all(fails(app), secret(host.SecretExtra)), nil},
		{"or has lost one", all(fails(app), secret(host.SecretMissing)), nil},
		{"also on an old system", all(runsOld, fails(app), secret(host.SecretMissing), onHost(func(h *host.Host) { h.SecretFacts.Declared = []string{"key"} })), nil},
		{"a secret that it has never had can't show", all(runsOld, fails(app), secret(host.SecretMissing)), []string{app}},
		{"none if another map has placed one", all(fails(app), onHost(func(h *host.Host) { h.SecretFacts.Present = []string{"b"} })), nil},
		{"another owner hides no value", all(fails(app), secret(host.SecretLate)), []string{app}},
		{"none if a file with a secret differs", all(fails(app), beside(editedMotd), puts(nodemap.Text{{Secret: &nodemap.Source{}}})), nil},
		{"any other file may", all(fails(app), beside(editedMotd), puts(nodemap.Text{{Text: "hello"}})), []string{app}},
		{"none during a deploy", all(fails(app), held), nil},
		{"none during another tool's switch", all(fails(app), func(_ *Readings, h *host.Host) { h.LockHolder = "nixos-rebuild" }), nil},
		{"failed and crashing units", all(fails("db.service"), crashes(app)), []string{app, "db.service"}},
		{"a service before its helper", fails("app-setup.service", app), []string{app, "app-setup.service"}},
		{"what the others need first", all(fails(app, "db.service"), units(host.Unit{Name: "db.service", WantedBy: []string{app}})), []string{"db.service", app}},
		{"what the deploy has broken first", all(failedDeploy, fails("a.service", app), units(host.Unit{Name: "a.service", WantedBy: []string{app}}),
			func(_ *Readings, h *host.Host) { h.Unproven.FailedBefore = []string{"a.service"} }), []string{app, "a.service"}},
	} {
		if got := readingsOf(tt.host).UnitsToExplain(); !slices.Equal(got, tt.want) {
			t.Errorf("%s: expected %v, got %v", tt.name, tt.want, got)
		}
	}
}

func TestWhichOtherReadingsAreDue(t *testing.T) {
	for _, tt := range []struct {
		name, want string
		host       change
	}{
		{"a healthy host", "", home(host.Profile{Package: newHome})},
		{"an outdated profile", "profiles", home(host.Profile{Package: "/home"})},
		{"an unreadable profile", "", home(host.Profile{Unread: "no user"})},
		{"a default that has not booted", "boot", func(_ *Readings, h *host.Host) { h.Booted = oldSystem }},
		{"a profile that was not evaluated", "", all(home(host.Profile{Package: "/home"}), func(r *Readings, _ *host.Host) { r.Node.Profiles[0].Package = storepath.Path{} })},
		{"an unreadable default", "", func(_ *Readings, h *host.Host) { h.BootEntry = "" }},
		{"the default's specialisation has booted", "", all(specialised, func(_ *Readings, h *host.Host) { h.Booted = h.Running })},
		{"a rollback whose downgrades are known", "", all(runsOld, tried, unproven, timerFired, remembers(host.Failure{Downgrades: map[string][]string{oldSystem: {"app 3 → 2"}}}))},
		{"an unknown booted system", "", func(_ *Readings, h *host.Host) { h.Booted = "" }},
		{"a deploy under way", "", all(failedDeploy, held, func(_ *Readings, h *host.Host) { h.Booted = oldest })},
		{"a test", "reboot", all(bootsOld, tried)},
		{"a failed deploy", "reboot rollback", failedDeploy},
		{"a rollback by the timer", "made", all(runsOld, tried, unproven, timerFired)},
	} {
		r := readingsOf(tt.host)
		_, boot := r.UntriedBoot()
		returns := r.Returns()
		var got []string
		names := strings.Fields("profiles boot made reboot rollback")
		for i, isDue := range []bool{len(r.OutdatedProfiles()) > 0, boot, len(returns.Made) > 0, len(returns.ByReboot) > 0, len(returns.ByRollback) > 0} {
			if isDue {
				got = append(got, names[i])
			}
		}
		if !slices.Equal(got, strings.Fields(tt.want)) {
			t.Errorf("%s: expected %q, got %v", tt.name, tt.want, got)
		}
	}
}
