package status

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func onHost(edit func(h *host.Host)) change { return func(_ *Readings, h *host.Host) { edit(h) } }
func inRun(edit func(r *Readings)) change   { return func(r *Readings, _ *host.Host) { edit(r) } }

func asksFor(specialisation string) change {
	return inRun(func(r *Readings) { r.Plan.Settings.Specialisation = &specialisation })
}

func ended(name, status, system string) host.Run {
	return host.Run{ID: "d", Name: name, State: "ended", ExitStatus: status, System: system}
}

var (
	offersGPU = onHost(func(h *host.Host) {
		h.Valid, h.Specialisations = true, []host.Specialisation{{Base: newSystem, Name: "gpu", System: "/gpu"}}
	})
	specialised  = all(offersGPU, onHost(func(h *host.Host) { h.Running, h.Base, h.Specialisation = "/gpu", newSystem, "gpu" }))
	staged       = onHost(func(h *host.Host) { h.Running, h.Booted, h.LinkOrder.Staged = oldSystem, oldSystem, true })
	passedOver   = onHost(func(h *host.Host) { h.Running, h.Booted, h.LinkOrder.SinceBoot = oldSystem, oldSystem, true })
	changedFlake = inRun(func(r *Readings) { r.Node.Toplevel = storepath.MustParse(newHome) })
	loaderFailed = onHost(func(h *host.Host) { h.UnmadeEntry = newSystem })
	secretsOpen  = onHost(func(h *host.Host) { h.SecretsOpen = true })
	wentBack     = remembers(host.Failure{System: newSystem, Verdict: string(verdict.WentBack), Units: []string{app}})
	editedFile   = beside(drift.Item{Step: "motd", State: drift.Differs, ClosedBy: drift.Apply})
	timerWaits   = runs(host.Run{ID: "d", Name: "back", State: "waiting"})
)

func TestWhatTheAdviceGoesBy(t *testing.T) {
	const unfinished = deploy + "$"
	stepFailed := all(bootsOld, tried, unproven, remembers(host.Failure{System: newSystem, NewSystem: true, Verdict: "after-failed", Step: "warm"}))
	stopped := host.Unit{Name: app, Stopped: true, Active: "inactive"}
	judgeAll(t, []situation{
		{"root runs commands as root", fails(app), report.Broken, []string{"exec web --root -- "}},
		{"another user doesn't", all(fails(app), onHost(func(h *host.Host) { h.UID = 1000 })), report.Broken, []string{"exec web -- "}},
		{"a failed step is in the map", all(stepFailed, inRun(func(r *Readings) { r.Node.After = []nodemap.Step{{Name: "warm", Put: &nodemap.Put{}}} })), report.Broken, []string{`A rollback must also pass the step "warm"`}},
		{"it has been removed", stepFailed, report.Broken, []string{rollback, "!--no-steps"}},

		{"no deploy is unfinished", all(fails(app), editedFile), report.Broken, []string{"!next", "!" + deploy, "!secrets", "!Replace"}},
		{"an activation is", all(bootsOld, tried, unproven), report.Broken, []string{unfinished}},
		{"a deploy has a failure", all(fails(app), editedFile, remembers(host.Failure{System: newSystem, Verdict: "after-failed"})), report.Broken, []string{unfinished}},
		{"a switch has left units", onHost(func(h *host.Host) { h.Lists = []string{"start-list"} }), report.Broken, []string{unfinished}},
		{"secrets are unfinished", secretsOpen, report.Broken, []string{unfinished}},
		{"steps are", open, report.Broken, []string{unfinished}},

		{"no evaluation shows no fix", all(failedDeploy, fails(app), noEval), report.Broken, []string{rollback, "!" + deploy}},
		{"the host misses a secret that we can't read", all(fails(app), onHost(func(h *host.Host) { h.SecretFacts.Missing = []string{"/key"} })), report.Broken, []string{"deploy-ssh secrets web"}},
		{"a changed secret is not missing", all(fails(app), secret(host.SecretChanged)), report.Broken, []string{"!deploy-ssh secrets"}},
		{"the flake has replaced a default that may not boot", all(bootDanger(danger.Boot), changedFlake), report.Broken, []string{"Replace the default", plan, "!" + deploy}},
		{"the flake still has it", all(bootDanger(danger.Boot), staged), report.Broken, []string{"Replace the default", "!" + deploy}},
		{"a rollback that downgrades nothing", all(failedDeploy, fails(app)), report.Broken, []string{rollback, "!backup", "!downgrade"}},

		{"an ignored unit may be stopped", all(units(stopped), ignored), report.Fine, []string{"^$"}},
		{"a silent container", units(host.Unit{Name: app}, host.Unit{Name: "container@db.service", UnreadInside: true}),
			report.Unchecked, []string{"^unchecked: can't list the units inside container@db.service$"}},
		{"an ignored unit in a container", all(fails("db/"+app), ignored), report.Fine, []string{"ignored: db/app.service"}},
	})
}

func TestFindingsAboutDeploys(t *testing.T) {
	const locked, undone = "found the host locked", "note: the host rolled back"
	timeLeft := onHost(func(h *host.Host) { h.TimerLeft = 20 })
	switching := host.Run{ID: "d", Name: "test", State: "running"}
	foundLock := runs(ended("test", "75", newSystem))
	rolledBack := all(failedRollback, bootsOld, fails(), onHost(func(h *host.Host) {
		madeEntry := h.Changes[0]
		madeEntry.Step, madeEntry.Generation = host.ChangeSetsDefault, 2
		h.Changes = append(h.Changes, madeEntry)
	}))
	judgeAll(t, []situation{
		{"a live deploy's steps and secrets are one difference", all(held, open, secretsOpen), report.Deploying, []string{"is under way\ndrift: a deploy is under way$"}},
		{"its secrets alone", all(held, secretsOpen), report.Deploying, []string{"drift: a deploy is under way$"}},
		{"its other differences are named", all(held, runsOld), report.Deploying, []string{"boots another", "!drift: a deploy is under way", "!outdated"}},
		{"steps without a deploy are named", open, report.Broken, []string{"!under way"}},
		{"a timer whose time is unknown", timerWaits, report.Deploying, []string{"will roll back unless you apply again"}},
		{"one that waits for the switch", all(runs(switching, host.Run{ID: "d", Name: "back", State: "waiting"}), timeLeft), report.Deploying, []string{"will roll back 20s after the switch ends,"}},
		{"a switch without a timer", runs(switching), report.Deploying, []string{"!roll back"}},
		{"another tool's switch", onHost(func(h *host.Host) { h.LockHolder = "nixos-rebuild" }), report.Deploying, []string{"!roll back"}},
		{"a timer after a confirmed one", runs(host.Run{ID: "c", Name: "back", State: "confirmed"}, host.Run{ID: "d", Name: "back", State: "waiting"}), report.Deploying, []string{"will roll back"}},
		{"a deploy that is under way has not failed", all(failedDeploy, held), report.Deploying, []string{"!failed in the last deploy"}},

		{"failed units explain a deploy without a verdict", all(bootsOld, tried, unproven, fails(app)), report.Broken, []string{"!broken: the last deploy"}},
		{"they don't explain a failed snippet", all(bootsOld, tried, unproven, remembers(host.Failure{System: newSystem, Verdict: "activation-failed", Snippet: "users"})), report.Broken, []string{"snippet 'users' failed"}},
		{"a failure has kept the boot entry back", all(bootsOld, tried, remembers(host.Failure{System: newSystem, Verdict: "after-failed", Step: "warm"})), report.Broken, []string{`the step "warm" failed`}},
		{"a later boot entry has settled it", all(tried, remembers(host.Failure{System: newSystem, Verdict: "after-failed", Step: "warm"})), report.Fine, []string{"!warm"}},
		{"a failure after the boot entry", all(tried, unproven, remembers(host.Failure{System: newSystem, Verdict: "after-failed", Step: "warm"})), report.Broken, []string{`the step "warm" failed`}},
		{"a failed boot loader is named once", all(bootsOld, tried, loaderFailed, remembers(host.Failure{System: newSystem, Verdict: "unfinalized"})), report.Broken, []string{"boot loader update failed\n", "!ended as"}},
		{"a full /boot is its cause", all(loaderFailed, remembers(host.Failure{System: newSystem, Verdict: "unfinalized", Cause: cause.LoaderLacksRoom.StoredName()})), report.Broken, []string{"because /boot is full", "deploy-ssh gc"}},
		{"a full /boot that has passed", remembers(host.Failure{Cause: cause.LoaderLacksRoom.StoredName()}), report.Fine, []string{"^$"}},
		{"a rollback with steps left", rolledBack, report.Outdated, []string{"rolled back; the next deploy finishes its steps"}},
		{"a finished rollback", all(rolledBack, onHost(func(h *host.Host) { h.Unproven = nil })), report.Outdated, []string{"!finishes its steps"}},
		{"a failed deploy whose system never ran", all(runsOld, tried, unproven, wentBack, changedFlake), report.Broken, []string{"broken: the last deploy has not succeeded", "has left that system"}},
		{"the flake has the system that failed", all(runsOld, tried, wentBack), report.Outdated, []string{"fine: app.service failed in the last deploy, and the host has left that system"}},
		{"it may have it", all(runsOld, tried, wentBack, noEval), report.Fine, []string{"has left that system"}},
		{"it has moved on", all(runsOld, tried, wentBack, changedFlake), report.Outdated, []string{"!has left"}},

		{"a lock that kept another system away", all(runsOld, tried, foundLock, changedFlake), report.Outdated, []string{"!" + locked}},
		{"a lock after which the system arrived", foundLock, report.Fine, []string{"!" + locked}},
		{"a lock that kept only the boot entry away", all(runsOld, tried, runs(ended("boot", "75", newSystem))), report.Outdated, []string{"!" + locked}},
		{"a timer's rollback that was replaced", timerFired, report.Fine, []string{"!" + undone}},
		{"one whose reason is known", all(runsOld, tried, timerFired, wentBack), report.Outdated, []string{"!" + undone}},
		{"a plain switch is no rollback", runs(ended("test", "0", newSystem)), report.Fine, []string{"^$"}},
		{"a failed trial boot", all(runsOld, line(host.Change{Step: host.ChangeTrial, Deploy: "d"}), onHost(func(h *host.Host) { h.Changes[0].System, h.BootID = newSystem, "later" })),
			report.Outdated, []string{"next: No login confirmed"}},
		{"the flake's system runs after all", all(tried, remembers(host.Failure{System: newSystem, Verdict: string(verdict.RolledBack)})), report.Fine, []string{"!next"}},
	})
}

func TestFindingsAboutSystems(t *testing.T) {
	overridden := onHost(func(h *host.Host) { h.BootEntry, h.BootVariable = oldSystem, "saved_entry" })
	rebootChanges := func(u ...upgrade.Upgrade) change { return inRun(func(r *Readings) { r.Downgrades.ByReboot = u }) }
	newer := upgrade.Upgrade{Service: "db", Program: "db", Before: "1", After: "2"}
	judgeAll(t, []situation{
		{"the base runs instead of a specialisation", all(offersGPU, asksFor("gpu")), report.Outdated, []string{`^outdated: should run the specialisation "gpu"`}},
		{"a specialisation runs instead of the base", all(specialised, asksFor("")), report.Outdated, []string{"should run the base system", "!runs the specialisation"}},
		{"the system lacks the specialisation", all(offersGPU, asksFor("tpu")), report.Outdated, []string{`note: the system has no specialisation "tpu"`}},
		{"a reboot would not start the specialisation", all(staged, offersGPU, asksFor("gpu")), report.Outdated, []string{"!starts at the next boot"}},
		{"a staged system is not the flake's", all(staged, changedFlake), report.Outdated, []string{"!starts at the next boot"}},
		{"a default that has failed to boot is no remedy", passedOver, report.Broken, []string{"outdated: runs old", "!starts at the next boot"}},
		{"such a default is named once", all(passedOver, noEval), report.Broken, []string{"instead of its default", "!drifted"}},
		{"a default that was rolled back from", all(failedRollback, fails()), report.Broken, []string{"a reboot starts generation 3, which"}},
		{"a variable overrides the default", overridden, report.Drifted, []string{"a reboot starts", "note: the variable saved_entry overrides"}},
		{"it keeps the host on the running system", all(overridden, noEval, onHost(func(h *host.Host) { h.Running, h.Booted = oldSystem, oldSystem })), report.Drifted,
			[]string{"the system profile has another system", "!a reboot starts", "note: the variable saved_entry overrides"}},
		{"it starts the profile's specialisation", all(overridden, specialised, asksFor("gpu"), onHost(func(h *host.Host) { h.BootEntry = h.Running })), report.Drifted,
			[]string{"!the system profile has another system", "note: the variable saved_entry overrides"}},

		{"the next boot was not checked", inRun(func(r *Readings) { r.Boot.Failure = "timed out" }), report.Fine, []string{"^note: could not check the next boot for dangers: timed out$"}},
		{"a danger that doesn't stop the boot", all(bootDanger(danger.Data), fails(app)), report.Broken, []string{"fine: danger: no disk [missing-device]", "!Replace"}},
		{"a staged system upgrades", all(staged, rebootChanges(newer)), report.AwaitsReboot, []string{"!downgrade"}},
		{"it also downgrades", all(staged, rebootChanges(newer, downgrade[0])), report.AwaitsReboot, []string{"a reboot would downgrade app 3 → 2\n", "!db"}},
	})
}

func TestFindingsAboutUnitsSecretsAndProfiles(t *testing.T) {
	const noSecrets = "has none of its secrets"
	onlyProfiles := inRun(func(r *Readings) { r.Node.NoSystem = true })
	undeclared := onHost(func(h *host.Host) { h.Needs.Missing = []string{"key"} })
	judgeAll(t, []situation{
		{"an old system may need no secrets", all(runsOld, secret(host.SecretMissing)), report.Outdated, []string{"!" + noSecrets}},
		{"undeclared secrets with --no-secrets", all(undeclared, inRun(func(r *Readings) { r.Plan.NoSecrets = true })), report.Fine, []string{"^$"}},
		{"a secret that a rollback has removed", all(keptSecrets, secret(host.SecretMissing)), report.Drifted, []string{"corrected key"}},
		{"an unread secret is no check", beside(drift.Item{Secret: "key", State: drift.Unread, ClosedBy: drift.Apply}), report.Drifted, []string{"!can't check"}},
		{"a check that compares facts", beside(drift.Item{Step: "healthy", State: drift.Differs, Saw: "raw", Changes: []match.Difference{{From: "1", To: "2"}}}), report.Broken, []string{"check fails: healthy > ", "!raw"}},

		{"the flake's profile is not the active one", all(home(host.Profile{Package: newHome}), onHost(func(h *host.Host) { h.Profiles[0].Running = "/home" }), inRun(func(r *Readings) { r.Node.Profiles[0].Kind = nodemap.ProfileHome })),
			report.Broken, []string{"home points to a generation that is not the active one"}},
		{"a profile is not installed", home(host.Profile{}), report.Outdated, []string{"outdated: home is not installed"}},
		{"one can't be read", home(host.Profile{Unread: "no user"}), report.Broken, []string{"broken: home can't be read: no user"}},
		{"an old one has failed", home(host.Profile{Package: "/home", Run: &host.ProfileRun{State: "ended", Status: "1", Package: "/home"}}), report.Broken, []string{"may be partly activated"}},
		{"one has a new script", home(host.Profile{Package: newHome, OtherScript: true}), report.Outdated, []string{"outdated: home has a new activation script", "drift: the profile home"}},
		{"a host with only profiles", all(home(host.Profile{Package: newHome, Generation: 4}), onlyProfiles), report.Fine, []string{"^fine: home: generation 4$"}},
		{"with a specialisation", all(home(host.Profile{Package: newHome, Generation: 4, Specialisation: "dark"}), onlyProfiles), report.Fine, []string{"^fine: home: generation 4, specialisation dark$"}},
		{"the same beside a system", home(host.Profile{Package: newHome, Specialisation: "dark"}), report.Fine, []string{"^$"}},
		{"a failed activation that was not undone", home(host.Profile{Package: "/home", Generation: 1, Run: &host.ProfileRun{State: "ended", Status: "1", Package: newHome}}), report.Outdated, []string{"!next"}},
	})
}

func TestWhatOnlyTheRecordShows(t *testing.T) {
	s := Judge(readingsOf(all(home(host.Profile{Package: "/home"}), runs(host.Run{ID: "c", Name: "back", State: "confirmed"}, ended("test", "0", newSystem)))), call)
	if want := []report.WantedProfile{{Name: "home", Package: newHome}}; !slices.Equal(s.WantedProfiles, want) {
		t.Errorf("expected the profiles %v, got %v", want, s.WantedProfiles)
	}
	if len(s.Runs) != 1 || s.LastRun.ID != "d" {
		t.Errorf("expected only the run d, got %q", s.Runs)
	}
}
