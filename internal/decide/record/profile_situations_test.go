package record_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestProfileBesideASystem(t *testing.T) {
	const oldTools, newTools = "/nix/store/00000000000000000000000000000004-tools", "/nix/store/00000000000000000000000000000005-tools"
	tools := func(generation int, pkg, status string) *host.Profile {
		return &host.Profile{Name: "tools", Generation: generation, Package: pkg, Run: &host.ProfileRun{State: "ended", Package: pkg, Generation: generation, Status: status}}
	}
	old, updated := tools(1, oldTools, "0"), tools(2, newTools, "0")
	outdated := func(w *world) {
		w.node.Profiles = []nodemap.Profile{{Name: "tools", Kind: nodemap.ProfileCustom, Package: storepath.MustParse(newTools)}}
		w.now.Profiles = []host.Profile{*old}
	}
	phase := job.Profiles
	phase.Profile = "tools"
	take := func(run record.ProfileRun) move {
		return func(w *world) {
			w.do(in(phase, record.ProfileTaken{Target: w.r.Plan().Target("tools"), ProfileRun: run}))
		}
	}
	putBack := func(status string) move {
		return func(w *world) {
			run := record.ProfileRun{Started: true, Before: *updated, After: tools(1, oldTools, status)}
			w.add(record.ProfileReturned{Target: w.r.Profiles().Switched()[0], ProfileRun: run}, record.ProfilesReturned{})
		}
	}
	profileIs := question("the profile's verdict", func(w *world) verdict.Verdict { return w.result().Profiles[0].Verdict })
	proof := question("the profile's proof", func(w *world) string { return w.result().Profiles[0].Proved })
	awaiting := question("activations that await their steps", func(w *world) int { return len(w.r.Profiles().Open()) })
	returnsTo := question("last good generation", func(w *world) int { return w.r.Profiles().Switched()[0].Chosen })
	unchecked := tools(2, newTools, "0")
	unchecked.Run.Open, unchecked.Run.Since = true, host.Generation{Number: 1, System: oldTools}
	alone := all(upToDate, probe)
	switched, busy := take(record.ProfileRun{Started: true, Before: *old, After: updated}), take(record.ProfileRun{Waited: time.Minute})
	unhealthy := all(with(health), alone, switched, fail(health, denied))
	first := func(run record.ProfileRun) move {
		return all(func(w *world) { w.node.Profiles[0].First = true }, probe, func(w *world) {
			phase := job.FirstProfiles
			phase.Profile = "tools"
			w.do(in(phase, record.ProfileTaken{Target: w.r.Plan().Target("tools"), ProfileRun: run}))
		})
	}
	withoutSystem := func(w *world) {
		w.node.NoSystem, w.node.Toplevel, w.node.ProfilesOrder = true, storepath.Path{}, []string{nodemap.SystemProfile, "tools"}
		w.now.NoSystem, w.now.Systems = true, host.Systems{}
	}
	withHome := func(w *world) {
		home := w.node.Profiles[0]
		home.Name = "home"
		w.node.Profiles = append(w.node.Profiles, home)
	}
	homeSwitched := func(w *world) {
		w.add(record.ProfileTaken{Target: w.r.Plan().Target("home"), ProfileRun: record.ProfileRun{Started: true, Before: *old, After: updated}})
	}
	hasBoth := func(w *world) {
		w.now.Profiles = []host.Profile{*updated}
		w.now.Profiles[0].Generations = []host.Generation{{Number: 1, System: oldTools}, {Number: 2, System: newTools}}
	}
	endsOn := question("the profile's last generation", func(w *world) int { return cmp.Or(w.result().Profiles[0].To, &host.Profile{}).Generation })
	withBrokenService := tools(2, newTools, "0")
	withBrokenService.Run.Open, withBrokenService.Run.Broken = true, []string{"~ann/sync.service"}
	breaksService := take(record.ProfileRun{Started: true, Before: *old, After: withBrokenService})
	ignoresService := func(w *world) { w.node.IgnoreUnits = []string{"sync.service"} }
	halt := record.Halted("a rule")
	canaryFails := func(purpose host.ChangePurpose, want bool) move {
		return question("the canary fails", func(w *world) bool {
			over(w)
			w.now.LastHold.Run = "theirs"
			w.now.Profiles = []host.Profile{{Name: "tools", Changes: []host.Change{{Deploy: "theirs", Purpose: purpose, System: oldTools}}}}
			return record.NewAftermath(w.r, time.Time{}, nil).Assess(record.Reading{Host: w.now}, record.WatchRules{IsCanary: true}).Failed != nil
		})(want)
	}
	situations{
		"both are updated":                            {deploy, switched, is(verdict.Switched), profileIs(verdict.Switched), proof("link")},
		"only the profile is new":                     {alone, switched, awaiting(0), returnsTo(1), is(verdict.Switched), endsOn(2)},
		"another deploy has just updated it":          {alone, take(record.ProfileRun{Before: *updated}), is(verdict.Unchanged), proof("link")},
		"it breaks a service":                         {deploy, breaksService, is(verdict.Degraded), says("~ann/sync.service"), rejects(false)},
		"that the node ignores":                       {ignoresService, alone, breaksService, awaiting(1), is(verdict.Switched)},
		"its phase was left out":                      {deploy, is(verdict.Unknown), profileIs(verdict.NotStarted), proof("")},
		"its activation never starts":                 {alone, take(record.ProfileRun{Before: *old}), is(verdict.Unknown)},
		"its activation fails":                        {deploy, take(record.ProfileRun{Started: true, After: tools(2, newTools, "1")}), is(verdict.ActivationFailed), rejects(false)},
		"contact is lost in it":                       {alone, take(record.ProfileRun{Started: true, Failure: cutOff}), is(verdict.Unknown), says("broken pipe")},
		"contact is lost before it":                   {alone, take(record.ProfileRun{Failure: cutOff}), is(verdict.Unreachable)},
		"it can't be read":                            {alone, take(record.ProfileRun{Before: host.Profile{Unread: "no such user"}}), is(verdict.Refused)},
		"it is busy":                                  {alone, busy, is(verdict.Locked), hostChanged(verdict.No)},
		"it is busy after the system's switch":        {deploy, busy, is(verdict.Locked), hostChanged(verdict.Yes)},
		"the new system then keeps its secrets":       {newPassword, place(nil), activate(), restart, busy, secrets(record.Leave)},
		"and stays drained":                           {with(drain), probe, pass(drain), activate(), busy, cleanup(record.Leave)},
		"Ctrl-C before anything":                      {alone, take(record.ProfileRun{Failure: ctrlC}), is(verdict.NotStarted)},
		"Ctrl-C after the system":                     {probe, activate(), take(record.ProfileRun{Failure: ctrlC}), is(verdict.Partial)},
		"Ctrl-C before the system":                    {probe, switched, in(job.Switch, record.Interrupted{}), is(verdict.Partial)},
		"it is only copied":                           {goal(job.GoalPush), probe, in(job.Copy), profileIs(verdict.Staged)},
		"it locks us out":                             {alone, switched, then(record.LoggedIn{Failure: denied}), rollsBack("tools")},
		"it fails a check":                            {unhealthy, rollsBack("tools"), putBack("0"), is(verdict.WentBack), profileIs(verdict.WentBack), omits("NOT ROLLED BACK"), hostChanged(verdict.Maybe)},
		"it can't be put back":                        {unhealthy, putBack("1"), is(verdict.AfterFailed), says("NOT ROLLED BACK"), profileIs(verdict.ActivationFailed)},
		"a first generation has nothing to return to": {with(health), alone, take(record.ProfileRun{Started: true, After: updated}), fail(health, denied), rollsBack("nothing")},
		"a step fails after it":                       {with(migrate), alone, switched, look, fail(migrate, denied), advises(true)},
		"an earlier try has failed its steps":         {alone, take(record.ProfileRun{Started: true, Before: *unchecked, After: unchecked}), awaiting(1), returnsTo(1)},
		"a stop rule before the system":               {probe, switched, in(job.Switch, record.Halted("a rule")), is(verdict.Partial)},
		"the same, but the profile was up to date":    {with(drain), first(record.ProfileRun{Before: *updated}), pass(drain), in(job.Switch, halt), is(verdict.NotStarted), cleanup(record.Revert)},
		"a stop rule before the boot entry":           {withReboot, first(record.ProfileRun{Started: true, After: updated}), in(job.Finalize, halt), is(verdict.Unfinalized)},
		"a stop rule before the profile":              {runs(newSystem), probe, finalize(), in(phase, halt), is(verdict.Partial), says("tools was not activated"), endsOn(1)},
		"a stop rule between two":                     {withHome, alone, homeSwitched, in(phase, halt), is(verdict.Partial)},
		"Ctrl-C in it":                                {alone, take(record.ProfileRun{Started: true, Failure: ctrlC}), is(verdict.Unknown), says("continues on the host"), endsOn(0)},
		"Ctrl-C before the cleanup":                   {deploy, in(job.Copy), switched, shows("the profile tools has generation 2"), in(job.Tidy, record.Interrupted{}), is(verdict.Switched), profileIs(verdict.Switched), omits("no session")},
		"nothing is new":                              {hasBoth, alone, is(verdict.Unchanged), profileIs(verdict.Unchanged)},
		"it is up to date in its turn":                {alone, take(record.ProfileRun{Before: *updated}), shows("the profile tools is up to date"), endsOn(2)},
		"the copy fails":                              {probe, in(job.Copy, record.Copied{Failure: cutOff}), profileIs(verdict.NotStarted)},
		"the second one is left out":                  {withHome, alone, switched, is(verdict.Unknown)},
		"the second one is busy":                      {withHome, with(drain), alone, pass(drain), homeSwitched, busy, hostChanged(verdict.Yes), cleanup(record.Leave)},
		"a busy one alone undoes the drain":           {with(drain), alone, pass(drain), busy, cleanup(record.Revert)},
		"a busy first one restores the secrets":       {newPassword, first(record.ProfileRun{Waited: time.Minute}), then(record.Placed{Names: []string{"password"}}), secrets(record.Revert)},
		"it is no fault of the rebooted system":       {withReboot, probe, finalize(), reboot(), busy, rejects(false)},
		"but that system's check has not run":         {withReboot, with(health), probe, finalize(), reboot(), busy, rejects(true)},
		"two roll back, the last one first":           {withHome, with(health), alone, switched, homeSwitched, fail(health, denied), rollsBack("hometools"), omits("had this system before"), putBack("0"), is(verdict.AfterFailed)},
		"it is busy when it should roll back": {unhealthy, func(w *world) {
			w.add(record.ProfileReturned{Target: w.r.Profiles().Switched()[0], ProfileRun: record.ProfileRun{Waited: time.Minute}})
		}, profileIs(verdict.Switched), says("NOT ROLLED BACK")},
		"it had this package before":        {with(health), alone, take(record.ProfileRun{Started: true, Before: *tools(2, newTools, "1"), After: updated}), returnsTo(2), fail(health, denied), rollsBack("nothing")},
		"the advice rolls back the profile": {with(migrate), alone, switched, look, fail(migrate, denied), rollsBack("nothing"), hasBoth, history, says("rollback --on web.tools --to 1")},
		"or the system, if that is new too": {with(migrate), probe, activate(), switched, fail(migrate, denied), history, says("rollback --on web --to 5")},
		"it is selected alone": {withoutSystem, probe, look, busy, lastRuns("unread"), says("--on web.tools"),
			question("selected", func(w *world) string { return fmt.Sprint(w.result().Only) })("[tools]")},
		"a retry of its rollback keeps the target": {withoutSystem, hasBoth, asRollback, probe, busy, says("--on web.tools --to 1")},
		"Ctrl-C there marks no system as bad":      {withReboot, with(health), probe, finalize(), reboot(), take(record.ProfileRun{Failure: ctrlC}), rejects(true), blames(false)},
		"nor does the profile's failure":           {withReboot, with(health), probe, finalize(), reboot(), take(record.ProfileRun{Started: true, After: tools(2, newTools, "1")}), blames(false)},
		"a colleague changes it on a canary":       {alone, switched, canaryFails("", false), canaryFails(host.ForRollback, true)},
		"its user has no session": {alone, func(w *world) {
			after := *updated
			after.NoManager = true
			w.do(take(record.ProfileRun{Started: true, After: &after}))
		}, is(verdict.Switched), says("enable-linger")},
		"a rollback of the system wouldn't help": {upToDate, func(w *world) { w.node.Before = []nodemap.Step{dump.Step} }, probe, runs(otherSystem), look, advises(false)},
		"somebody else has put it back": {unhealthy, func(w *world) {
			w.add(record.ProfileReturned{Target: w.r.Profiles().Switched()[0], ProfileRun: record.ProfileRun{Before: *old}})
		}, profileIs(verdict.WentBack)},

		"a profile may be an upgrade": {autoRollback, func(w *world) { w.node.Deploy.UnlessUpgraded = new(true) }, alone, switched,
			question("blames the profile", func(w *world) bool { return strings.Contains(w.r.MayHaveMigrated(), "the profile tools has changed") })(true)},
	}.run(t, outdated)
}
