package record_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestBeforeTheActivation(t *testing.T) {
	copyFails := func(why *cause.Failure) move { return all(probe, in(job.Copy, record.Copied{Failure: why})) }
	buildFails := func(why *cause.Failure) move { return all(probe, in(job.Build, record.Built{Failure: why})) }
	failsHere := func(v verdict.Verdict, why string) move {
		return then(record.Foregone{Decision: &verdict.Decision{Verdict: v, Reason: message.Of(why)}})
	}
	const diskFull, killed = "error: writing to file: No space left on device", "error: nix-store was killed by signal 9"
	oldKernels := &cause.Failure{Cause: cause.Cause{Kind: cause.UnusedKernels}}
	const noBuilder = "error: a 'aarch64-linux' with features {} is required to build 'a.drv', but I am a 'x86_64-linux'"
	buildHost := scheduled(func(j *job.Job) { j.BuildHost = "big" })
	untrusted := func(w *world) { w.node.LeftOut = []string{"secrets"} }
	situations{
		"the host is down":                        {then(record.Connected{Failure: cutOff}), is(verdict.Unreachable), hostChanged(verdict.No), advises(false), rejects(false)},
		"it answers at the second try":            {then(record.Connected{Failure: cutOff}), deploy, is(verdict.Switched)},
		"Ctrl-C while connecting":                 {then(record.Connected{Failure: ctrlC}), is(verdict.NotStarted), says("before the host was changed")},
		"two nodes lead to one machine":           {probe, then(record.Claimed{Refusal: "it is db"}), is(verdict.WrongHost)},
		"the user is not root":                    {notRoot, probe, is(verdict.Unusable), because(cause.NeedsRoot)},
		"sudo wouldn't help on Debian":            {notRoot, func(w *world) { w.now.NixOS = false }, probe, is(verdict.Unusable), because(0)},
		"systemd doesn't answer root":             {systemdHangs, probe, is(verdict.Unusable), because(0)},
		"the copy is cut off":                     {copyFails(cutOff), is(verdict.CopyFailed), hostChanged(verdict.No), because(0)},
		"Ctrl-C during the copy":                  {copyFails(ctrlC), is(verdict.NotStarted), says("the host was not changed")},
		"another machine answers during the copy": {copyFails(&cause.Failure{Class: cause.OtherMachine}), is(verdict.WrongHost)},
		"sudo refuses the copy":                   {copyFails(&cause.Failure{Class: cause.NotRoot}), is(verdict.ElevationRefused)},
		"the copy runs out of memory":             {copyFails(&cause.Failure{Text: message.Of(killed)}), because(cause.HostMemory)},
		"old kernels fill /boot":                  {copyFails(oldKernels), because(cause.UnusedKernels)},
		"one of them may be the default":          {func(w *world) { w.now.BootEntry = otherSystem }, copyFails(oldKernels), because(cause.BootFull)},
		"the host's build succeeds":               {probe, in(job.Build, record.Built{Detail: "built"}), shows("built")},
		"the host's disk fills up in the build":   {buildFails(&cause.Failure{Text: message.Of(diskFull)}), is(verdict.BuildFailed), because(0)},
		"the connection drops in the build":       {buildFails(cutOff), is(verdict.CopyFailed)},
		"another machine answers in the build":    {buildFails(&cause.Failure{Class: cause.OtherMachine}), is(verdict.WrongHost)},
		"our disk fills up in the build":          {failsHere(verdict.BuildFailed, diskFull), because(cause.DeployerStoreFull)},
		"our disk fills up in the evaluation":     {failsHere(verdict.EvalFailed, diskFull), because(cause.DeployerStoreFull)},
		"the evaluation runs out of memory":       {failsHere(verdict.EvalFailed, killed), because(cause.DeployerMemory)},
		"a typo in the configuration":             {failsHere(verdict.EvalFailed, "undefined variable"), because(0)},
		"a colleague keeps the lock":              {lockedByAnn, probe, next(job.Wait), then(record.Waited{InVain: true}), is(verdict.Locked), because(cause.OtherDeploy), says("--lock-attempts")},
		"our killed deploy has the lock":          {lockedByAnn, func(w *world) { w.tenure.Orphaned = true }, probe, then(record.Held{}), says("whose process has exited")},
		"nothing to do":                           {upToDate, probe, next(job.Done), is(verdict.Unchanged), hostChanged(verdict.No), noNotes},
		"only a copy":                             {goal(job.GoalPush), probe, in(job.Copy, record.Copied{Detail: "3 paths"}), is(verdict.Staged), says("3 paths")},
		"Ctrl-C in the build":                     {buildFails(ctrlC), is(verdict.NotStarted)},
		"the host may not build":                  {buildFails(&cause.Failure{Class: cause.Forbidden}), is(verdict.Refused)},
		"sudo wants a password for the copy":      {copyFails(&cause.Failure{Class: cause.NotRoot, Cause: cause.Cause{Kind: cause.PasswordWanted}}), because(cause.PasswordWanted)},
		"the build host runs out of memory":       {buildHost, failsHere(verdict.BuildFailed, killed), because(cause.BuildHostMemory)},
		"its disk fills up":                       {buildHost, failsHere(verdict.BuildFailed, diskFull), because(0)},
		"we can't build for ARM":                  {failsHere(verdict.BuildFailed, noBuilder), because(cause.NoBuilder)},
		"the host can't either":                   {buildingOnHost, buildFails(&cause.Failure{Text: message.Of(noBuilder)}), because(0)},
		"the evaluation has to build for ARM":     {buildingOnHost, failsHere(verdict.EvalFailed, noBuilder), because(cause.ForeignImport)},
		"the host's builder is down":              {buildingOnHost, buildFails(&cause.Failure{Text: message.Of("cannot build on 'ssh://arm'\n" + noBuilder)}), because(cause.BuilderDown)},
		"an untrusted flake doesn't build":        {untrusted, failsHere(verdict.BuildFailed, "denied"), because(cause.UntrustedBuild)},
		"it doesn't evaluate":                     {untrusted, failsHere(verdict.EvalFailed, "undefined"), because(0)},
		"a push needs no sudo":                    {goal(job.GoalPush), notRoot, systemdHangs, probe, is(verdict.Unusable), because(0)},
		"sudo wouldn't help on the wrong machine": {notRoot, probe, then(record.Claimed{Refusal: "it is db"}), because(0)},
		"a failed copy needs no rollback":         {runs(newSystem), func(w *world) { w.now.BootEntry = otherSystem }, copyFails(cutOff), advises(false), because(0), lastRuns("unread")},
	}.run(t)
}

func TestOrderOfPhases(t *testing.T) {
	written := question("written", func(w *world) job.Writes { return w.r.Written() })
	copiesAgain := question("copies again", func(w *world) bool { return w.r.SuppliesAgain() })
	entryFollows := question("the boot entry follows at once", func(w *world) bool { return w.r.System().EntryFollows() })
	lacksSystem := func(w *world) { w.now.Valid = false }
	copied := in(job.Copy, record.Copied{})
	entryAccepts := question("the boot entry accepts the activation", func(w *world) bool { return w.r.System().EntryAccepts() })
	situations{
		"a plain deploy": {lacksSystem, probe, next(job.Copy), written(job.Nothing), copied, written(job.Files), next(job.Switch),
			activate(), shows("activated"), entryFollows(true), written(job.System), next(job.Finalize), finalize(), next(job.Done)},
		"the host has the system already": {probe, copied, written(job.Nothing)},
		"a copy ahead of the node's turn": {lacksSystem, probe, then(record.Began{Phase: job.Copy, Ahead: true}), written(job.Nothing)},
		"a second probe finds the copy":   {probe, copied, probe, next(job.Switch)},
		"a second probe misses the copy":  {probe, copied, lacksSystem, probe, next(job.Copy)},
		"the host collects garbage before the switch": {probe, copied, copiesAgain(true), in(job.Switch, record.Collected{}), next(job.Copy),
			copied, next(job.Switch), copiesAgain(false), activate(), says("got the system again")},
		"a rollback never gets a copy":           {asRollback, probe, copiesAgain(false)},
		"a colleague takes the lock first":       {probe, copied, in(job.Switch, record.Preceded{}), written(job.Nothing), next(job.Wait), probe, next(job.Switch)},
		"test makes no boot entry":               {goal(job.GoalTest), probe, copied, activate(), entryFollows(false), next(job.Done), is(verdict.Staged)},
		"a check precedes the boot entry":        {with(health), probe, activate(), entryFollows(false)},
		"but not in a rollback":                  {with(health), asRollback, probe, activate(), entryFollows(true)},
		"--no-steps leaves no check to wait for": {with(health), noSteps, probe, activate(), entryFollows(true)},
		"a skipped dump needs no review":         {with(dump), probe, omit(dump, steps.Skipped), activate(), entryFollows(true)},
		"a dump does":                            {with(dump), probe, pass(dump), activate(), entryFollows(false)},
		"a stop rule may precede the boot entry": {inLockstep, probe, activate(), entryFollows(false)},
		"only a good activation is accepted":     {probe, entryFollows(false), entryAccepts(false), activate(), entryAccepts(false), activate(func(w *world) { w.activation.Accepts = true }), entryAccepts(true)},
		"earlier steps get a review":             {leftBy(oldSystem, "drain"), probe, copied, activate(), next(job.Review)},
		"a saved plan is checked after the copy": {lacksSystem, func(w *world) { w.options.Planned = map[string]report.Planned{} }, probe, copied, written(job.Nothing)},
		"the host has not built it yet":          {buildingOnHost, lacksSystem, probe, copied, probe, next(job.Build)},
		"it loses what it has built":             {buildingOnHost, probe, copied, in(job.Build), in(job.Switch, record.Collected{}, record.Held{}), copied, written(job.System), next(job.Build), in(job.Build), next(job.Switch), noNotes},
		"a lost copy repeats no checks":          {with(health), probe, in(job.Checks), copied, lacksSystem, probe, next(job.Copy)},
		"/boot must be read before the entry": {func(w *world) {
			w.now.BootLayout = bootmenu.Layout{Complete: true, Systems: map[string]bootmenu.System{newSystem: {Secrets: "/append"}}}
		}, probe, activate(), entryFollows(false)},
		"a collected system has to be sent": {probe, then(record.Collected{}), copied, written(job.Files)},
	}.run(t)
}

// timerEnds is the host after its rollback timer, which is then in this state.
func timerEnds(state, system string) move {
	return func(w *world) {
		back := record.Run{Seen: true, Host: w.now, Switch: w.activation.Run.Switch}
		back.Host.Running, back.Host.Runs = system, []host.Run{{ID: "ours", Name: "back", State: state}}
		w.activation.Return = &back
	}
}

func secondLogin(why *cause.Failure) move { return func(w *world) { w.activation.Again = why } }

func TestActivations(t *testing.T) {
	lockedOut := loginFails(denied)
	timerIs := func(state string) move {
		return func(w *world) { w.now.Runs = []host.Run{{ID: "ours", Name: "back", State: state}} }
	}
	earlierTimer := func(state string) move {
		return func(w *world) {
			w.now.Runs = []host.Run{{ID: "earlier", Name: "back", State: state, System: oldSystem}}
		}
	}
	refusedByCheck := all(exits("1"), runs(oldSystem), func(w *world) { w.activation.Run.Switch.Messages.Check = "disk" })
	noLoginTried := func(w *world) { w.activation.Login = nil }
	hasLog := func(w *world) { w.activation.Run.Log = "log" }
	log := question("log to read", func(w *world) string { return w.r.End().Log })
	lookBefore := func(w *world) { w.add(record.Looked{Old: true, Host: w.now}) }
	situations{
		"all goes well":                      {deploy, rollsBack("nothing"), is(verdict.Switched), hostChanged(verdict.Yes), because(0), noNotes, blames(false), advises(false), rejects(false)},
		"sshd restarts twice":                {probe, activate(func(w *world) { w.activation.Run.Reconnects = 2 }), finalize(), is(verdict.Switched), says("reconnected, 2 times")},
		"a service fails":                    {probe, activate(appFails), rollsBack("nothing"), is(verdict.Degraded), hostChanged(verdict.Yes), because(0), noNotes, blames(true), advises(true), rejects(false)},
		"it had failed before":               {appFails, deploy, is(verdict.Switched), says("still failing")},
		"it has failed since the first try":  {runs(newSystem), appFails, failedTry, probe, activate(), is(verdict.Degraded), blames(false)},
		"it is ignored":                      {ignoringApp, probe, activate(appFails), finalize(), is(verdict.Switched)},
		"its failure is accepted":            {acceptDegraded, probe, activate(appFails), finalize(), is(verdict.Switched), says("accepted: failed units: " + app)},
		"a failed script can't be accepted":  {acceptDegraded, probe, activate(exits("2")), is(verdict.ActivationFailed)},
		"the script stops half-way":          {probe, activate(exits("1"), runs(oldSystem), failedTry), is(verdict.ActivationFailed), advises(true)},
		"the script fails before any change": {probe, activate(exits("1"), runs(oldSystem)), advises(false)},
		"a pre-switch check refuses": {probe, activate(exits("1"), runs(oldSystem), func(w *world) { w.activation.Run.Switch.Messages.Check = "disk" }),
			is(verdict.Refused), because(cause.SwitchCheck), hostChanged(verdict.No)},
		"nixos-rebuild has the switch's lock":  {probe, activate(switchLocked, runs(oldSystem)), is(verdict.Locked), because(cause.SwitchLock), hostChanged(verdict.No)},
		"contact is lost":                      {autoRollback, probe, activate(unseen(cutOff)), rollsBack("nothing"), is(verdict.Unknown), says("broken pipe"), says("set to roll back"), says("--force-unlock"), lastRuns("unread"), blames(false), advises(false)},
		"contact is lost without a timer":      {noTimer, probe, activate(unseen(cutOff)), is(verdict.Unknown), omits("set to roll back"), noNotes},
		"Ctrl-C during the switch":             {probe, activate(unseen(ctrlC)), is(verdict.Unknown), says("left the switch running")},
		"Ctrl-C during the test login":         {probe, activate(loginFails(ctrlC)), is(verdict.Unknown)},
		"locked out without a timer":           {noTimer, probe, activate(lockedOut), is(verdict.NoLogin), because(0), says("permission denied")},
		"locked out, and the timer rolls back": {probe, activate(lockedOut, timerEnds("ended", oldSystem)), is(verdict.RolledBack), says("permission denied"), advises(false)},
		"the timer's rollback fails":           {probe, activate(lockedOut, timerEnds("ended", newSystem)), is(verdict.NoLogin), means("Fix what blocks SSH")},
		"only the login's answer was lost":     {probe, activate(lockedOut, timerEnds("confirmed", newSystem)), finalize(), is(verdict.Switched)},
		"somebody else confirmed it":           {probe, activate(lockedOut, timerEnds("confirmed", newSystem), secondLogin(denied)), is(verdict.NoLogin), says("does not roll back")},
		"Ctrl-C during that second login":      {probe, activate(lockedOut, timerEnds("confirmed", newSystem), secondLogin(ctrlC)), is(verdict.Unknown)},
		"somebody confirmed another system":    {probe, activate(lockedOut, timerEnds("confirmed", otherSystem)), is(verdict.Superseded)},
		"the timer had nothing to roll back":   {probe, activate(switchLocked, runs(oldSystem), lockedOut, timerEnds("ended", oldSystem)), is(verdict.Locked)},
		"the timer has fired before we look":   {probe, activate(timerIs("running")), is(verdict.Unknown)},
		"the timer still waits":                {probe, activate(timerIs("waiting")), finalize(), is(verdict.Switched)},
		"a colleague takes over the lock":      {probe, activate(appFails), lockedByAnn, func(w *world) { w.add(record.Ousted{Host: w.now}) }, is(verdict.Superseded), says("ann")},
		"the host crashes afterwards":          {probe, activate(), restartsInto(oldSystem), look, is(verdict.Rebooted)},
		"somebody switches it afterwards":      {probe, activate(), runs(otherSystem), look, is(verdict.Superseded), says(otherSystem)},
		"it stops answering afterwards":        {probe, activate(), then(record.Looked{Failure: cutOff}), is(verdict.Unknown), advises(false)},
		"an accepted failure is named once":    {acceptDegraded, withReboot, probe, activate(appFails), finalize(), reboot(), says("accepted"), omits("still failing")},
		"the test login finds another boot": {noTimer, probe, activate(lockedOut, func(w *world) {
			w.activation.Look = &host.Host{Identity: host.Identity{BootID: "next"}}
		}), is(verdict.Rebooted)},
		"an earlier deploy's timer fires meanwhile": {earlierTimer("waiting"), probe, activate(earlierTimer("ended"), runs(oldSystem)), is(verdict.Superseded)},
		"it had fired long before":                  {earlierTimer("ended"), probe, activate(runs(oldSystem)), is(verdict.ActivationFailed)},
		"it has not fired":                          {earlierTimer("waiting"), probe, activate(runs(oldSystem)), is(verdict.ActivationFailed)},
		"a reboot would start the failed system":    {boots(newSystem), probe, activate(appFails), says("a reboot starts the new system")},
		"only the boot entry is missing":            {runs(newSystem), probe, in(job.Switch, record.Active{}), finalize(), is(verdict.Switched)},
		"the timer has fired, and has rolled back":  {probe, activate(hasLog, timerIs("running"), noLoginTried, timerEnds("ended", oldSystem)), log(""), is(verdict.RolledBack), says("no new SSH connection")},
		"our login comes too late":                  {probe, activate(func(w *world) { w.activation.Login.GoesBack = true }, timerEnds("ended", oldSystem)), is(verdict.RolledBack)},
		"the timer only seems to be cut off":        {probe, activate(timerIs("cut")), finalize(), is(verdict.Switched)},
		"contact is lost while the timer runs":      {probe, activate(lockedOut, func(w *world) { w.activation.Return = &record.Run{Failure: cutOff} }), is(verdict.Unknown), lastRuns(newSystem)},
		"the old system locks us out too":           {probe, activate(lockedOut, timerEnds("ended", oldSystem), secondLogin(denied)), is(verdict.NoLogin), says("after the rollback")},
		"a confirmed host has left the system":      {probe, activate(lockedOut, timerEnds("confirmed", otherSystem), secondLogin(denied)), is(verdict.Superseded)},
		"a refused switch needed no rollback":       {probe, activate(refusedByCheck, lockedOut, timerEnds("confirmed", oldSystem)), is(verdict.Refused), says("in time either")},
		"the timer has switched anyway":             {probe, activate(refusedByCheck, lockedOut, timerEnds("ended", oldSystem)), is(verdict.RolledBack)},
		"the lock's holder has switched the host":   {probe, activate(switchLocked, runs(oldSystem), lockedOut, timerEnds("ended", otherSystem)), is(verdict.Superseded)},
		"somebody confirms it and switches back":    {probe, activate(lockedOut, timerEnds("confirmed", oldSystem)), is(verdict.RolledBack)},
		"neither the result nor a login arrives":    {probe, activate(unseen(cutOff), lockedOut), is(verdict.Unknown), says("set to roll back")},
		"a login has confirmed an unread switch":    {probe, activate(unseen(cutOff), loginFails(nil)), is(verdict.Unknown), omits("set to roll back")},
		"systemd doesn't start the switch":          {probe, activate(unseen(cutOff), func(w *world) { w.activation.Run.Switch.NotScheduled = "no bus" }), is(verdict.Unscheduled), omits("set to roll back"), omits("broken pipe")},
		"systemd stops answering":                   {probe, activate(systemdHangs, noLoginTried), is(verdict.Unknown), omits("set to roll back")},
		"a lock-out hides no failed service":        {noTimer, probe, activate(appFails, loginFails(&cause.Failure{Text: message.Of("trying a test login: refused")})), says("the test login failed: refused; before that: failed units")},
		"a second look finds the new system":        {noTimer, probe, activate(lockedOut, func(w *world) { w.activation.Look = new(w.now) }), is(verdict.NoLogin)},
		"a service failed right before the switch":  {probe, activate(appFails, failedTry, func(w *world) { w.now.Unproven.FailedBefore = []string{app} }), finalize(), is(verdict.Switched)},
		"the note of the first try is gone":         {runs(newSystem), appFails, failedTry, probe, activate(func(w *world) { w.now.Unproven = nil }), is(verdict.Degraded)},
		"we follow another deploy's switch":         {probe, activate(func(w *world) { w.activation.Followed = true }), says("followed it")},
		"the default changes in a failed switch":    {probe, activate(hasLog, appFails, boots(otherSystem)), log("log"), says("a reboot starts")},
		"a failed rollback's target is the default": {asRollback, boots(newSystem), func(w *world) { w.options.Rollback.To = 4 }, probe, activate(appFails), says("starts the rollback's target")},
		"somebody switches it before we do":         {probe, lookBefore, next(job.Copy), runs(newSystem), lookBefore, is(verdict.Superseded)},
		"a later login works":                       {probe, activate(), then(record.LoggedIn{}), finalize(), is(verdict.Switched)},
		"Ctrl-C in a later login":                   {probe, activate(), then(record.LoggedIn{Failure: ctrlC}), is(verdict.Unknown), because(cause.LoginUnchecked)},
		"a step changes the host key":               {probe, activate(), then(record.LoggedIn{Failure: &cause.Failure{Class: cause.KeyRefused, Text: message.Of("remove the old key")}}), says("remove the old key")},
		"a retry is locked":                         {failedTry, probe, activate(switchLocked, runs(oldSystem)), advises(false)},
		"it times out":                              {autoRollback, probe, activate(func(w *world) { w.activation.Run.Switch.StillRunning = true }), rollsBack("nothing"), is(verdict.TimedOut), hostChanged(verdict.Maybe), advises(true)},
		"a refused system is the default":           {boots(newSystem), probe, activate(refusedByCheck), says("already points at the refused")},
		"a failed one is the default":               {boots(newSystem), probe, activate(appFails), omits("refused")},
	}.run(t)
}

func TestAutoRollback(t *testing.T) {
	broken := all(probe, activate(appFails))
	const doubt = "not known to work"
	situations{
		"a service fails":                                        {broken, rollsBack(oldSystem), rollBack(appWorks), is(verdict.WentBack), because(cause.UnitsSentBack), omits(doubt), advises(false)},
		"the script fails":                                       {probe, activate(exits("2")), rollsBack(oldSystem), rollBack(), because(cause.ActivationSentBack)},
		"the service stays down":                                 {broken, rollBack(), is(verdict.WentBack), says(doubt)},
		"the rollback fails":                                     {broken, rollBack(exits("1"), runs(newSystem)), is(verdict.Degraded), says("did not roll back")},
		"contact is lost in the rollback":                        {broken, rollBack(unseen(cutOff)), is(verdict.Unknown)},
		"the boot entry is already made":                         {probe, activate(), finalize(appFails), rollsBack("nothing")},
		"the verb rollback never returns to the rejected system": {asRollback, broken, rollsBack("nothing"), blames(false), advises(true)},
		"the phase has ended since":                              {broken, then(record.Ended{}), rollsBack(oldSystem)},
		"nothing has failed":                                     {probe, activate(), rollsBack("nothing")},
		"not all units were started":                             {probe, activate(exits("1")), rollsBack(oldSystem), rollBack(), because(cause.ActivationSentBack)},
		"a migration breaks a service":                           {with(migrate), probe, activate(), pass(migrate), appFails, review, rollsBack(oldSystem)},
		"it does so after a reboot":                              {withReboot, with(migrate), probe, finalize(), reboot(), pass(migrate), appFails, in(job.LateReview), look, then(record.Reviewed{}), rollsBack("nothing")},
		"it does so in a second test":                            {goal(job.GoalTest), runs(newSystem), with(migrate), probe, pass(migrate), appFails, review, rollsBack("nothing")},
		"Ctrl-C in the rollback":                                 {broken, rollBack(unseen(ctrlC)), is(verdict.Unknown), says(app), because(cause.SwitchLeftRunning)},
		"a socket stays deaf":                                    {broken, rollBack(appWorks, func(w *world) { w.now.Compared, w.now.Units = true, host.Units{{Name: "app.socket", Deaf: true}} }), says(doubt)},
		"an old failure casts no doubt":                          {runs(newSystem), appFails, with(health), probe, fail(health, denied), rollBack(), omits(doubt)},
		"a login has worked before":                              {probe, then(record.LoggedIn{}), activate(appFails), rollBack(appWorks), because(cause.UnitsSentBack)},
		"a rollback that ends elsewhere proves nothing": {broken, appWorks, question("proves the old system", func(w *world) bool {
			return record.WentBack{Run: w.supervise(runs(otherSystem), nil)}.Proves(w.r)
		})(false)},
	}.run(t, autoRollback)
}

var journals = afterwards("journals to read", func(r *record.Record) string {
	units, _ := r.Outcome().Diagnosis()
	return strings.Join(units, " ")
})

func TestSuggestedRollback(t *testing.T) {
	situations{
		"after a failed deploy":                         {probe, activate(appFails), journals(app), history, says("deploy-ssh rollback"), omits("specialisation")},
		"after a failed rollback, it goes further back": {asRollback, probe, activate(appFails), over, history, says("--to 3")},
		"the service has recovered since":               {probe, activate(appFails), appWorks, look, journals("")},
		"a retry of a rollback keeps its target":        {asRollback, probe, then(record.Copied{Failure: cutOff}), says("--on web --to 4")},
		"one of rollback --run needs none": {asRollback, func(w *world) {
			w.options.Rollback.Undo = map[string]rollback.PastDeploy{"web": {Parts: map[string]verdict.Reported{"system": {System: oldSystem, From: host.Snapshot{Running: newSystem}}}}}
		}, probe, then(record.Copied{Failure: cutOff}), omits("--to")},
		"an unreachable host is named": {asRollback, then(record.Connected{Failure: cutOff}), omits("--retry-failed")},
		"unless it may be spared": {asRollback, func(w *world) {
			w.options.Rollback.Unnamed = []string{"web", "db"}
		}, then(record.Connected{Failure: cutOff}), says("--retry-failed")},
		"after a bad secret":      {goal(job.GoalSecrets), newPassword, place(nil), appFails, restart, history, says("--to 5 --reboot=never")},
		"that doesn't end a test": {goal(job.GoalSecrets), runs(newSystem), newPassword, place(nil), appFails, restart, advises(false)},
	}.run(t)
}

func TestInterruptsAndStopRules(t *testing.T) {
	interrupt, halt := record.Interrupted{}, record.Halted("too many failures")
	situations{
		"Ctrl-C before the switch":              {probe, in(job.Switch, interrupt), is(verdict.NotStarted), says("not changed")},
		"Ctrl-C before the boot entry":          {probe, activate(), in(job.Finalize, interrupt), shows("interrupted before the boot entry was made"), is(verdict.Unfinalized), hostChanged(verdict.Yes)},
		"the same with the goal boot":           {goal(job.GoalBoot), probe, in(job.Finalize, interrupt), is(verdict.NotStarted)},
		"Ctrl-C before the reboot":              {withReboot, probe, finalize(), in(job.Reboot, interrupt), is(verdict.NotRebooted)},
		"Ctrl-C before the cleanup":             {deploy, in(job.Tidy, interrupt), is(verdict.Switched), says("removed no old generations")},
		"a stop rule before the goal boot":      {goal(job.GoalBoot), probe, in(job.Finalize, halt), is(verdict.NotStarted)},
		"a stop rule before a trial boot":       {onTrial, probe, in(job.Reboot, halt), is(verdict.NotStarted)},
		"a stop rule before the loader":         {installLoader, boots(newSystem), probe, activate(), in(job.Finalize, halt), is(verdict.Unfinalized), says("not reinstalled")},
		"a stop rule is not the system's fault": {goal(job.GoalTest), probe, activate(), in(job.After, halt), is(verdict.AfterFailed), blames(false)},
		"a stop rule before the boot entry":     {runs(newSystem), probe, in(job.Switch, record.Active{}), in(job.Finalize, halt), is(verdict.Unfinalized), because(cause.Halted)},
		"a stop rule before unfinished steps":   {upToDate, leftBy(newSystem, "drain"), probe, in(job.Switch, record.Active{}), in(job.After, halt), is(verdict.NotStarted)},
		"a stop rule after a new secret":        {upToDate, newPassword, place(nil), restart, in(job.After, halt), is(verdict.AfterFailed)},
		"a stop rule after a migration":         {upToDate, with(migrate), probe, pass(migrate), in(job.Phase{Rank: job.After.Rank, Index: 1}, halt), is(verdict.AfterFailed)},
		"a stop rule before a rollback's steps": {asRollback, deploy, in(job.AfterRollback, halt), is(verdict.AfterFailed)},
		"Ctrl-C before a dry run":               {goal(job.GoalDryActivate), probe, in(job.DryActivate, interrupt), is(verdict.NotStarted)},
		"Ctrl-C before the secrets":             {newPassword, probe, in(job.Secrets, interrupt), is(verdict.NotStarted)},
		"Ctrl-C before an old trial's cleanup":  {probe, in(job.OldTrial, interrupt), is(verdict.NotStarted)},
		"the node never gets its turn":          {then(record.HeldBack("the canary failed")), is(verdict.NotStarted)},
		"a panic":                               {deploy, then(record.Panicked("nil map")), is(verdict.Unknown)},
	}.run(t)
}

func TestOtherVerbs(t *testing.T) {
	dryRun := func(meanwhile ...move) move {
		return all(goal(job.GoalDryActivate), probe, func(w *world) { w.add(record.DryRan{Run: w.supervise(all(), meanwhile)}) })
	}
	deletion := func(meanwhile ...move) move {
		return all(probe, func(w *world) { w.add(record.Deleted{Run: w.supervise(all(), meanwhile)}) })
	}
	situations{
		"plan finds nothing to do":              {upToDate, probe, then(record.Idle{}), is(verdict.Unchanged)},
		"plan finds a changed secret":           {upToDate, newPassword, probe, then(record.Idle{}), is(verdict.Updated)},
		"plan would reinstall the loader":       {upToDate, installLoader, probe, then(record.Idle{}), is(verdict.Updated)},
		"a plan is too large to save":           {probe, then(record.Unfit("too large")), is(verdict.Refused)},
		"a deploy gets ahead of gc":             {probe, then(record.Preceded{}, record.Deleted{}), is(verdict.Locked)},
		"Ctrl-C in a preview of gc":             {then(record.CleanedUp{Failure: ctrlC, Preview: true}), is(verdict.NotStarted)},
		"Ctrl-C in gc":                          {then(record.CleanedUp{Failure: ctrlC}), is(verdict.Unknown)},
		"contact is lost in gc":                 {then(record.CleanedUp{Failure: &cause.Failure{Lost: true}}), is(verdict.Unknown)},
		"gc fails before it deletes":            {then(record.CleanedUp{Failure: denied}), is(verdict.Refused)},
		"gc fails after it has deleted":         {then(record.CleanedUp{Failure: denied, Deleted: true}), is(verdict.Unknown)},
		"a dry run":                             {dryRun(), is(verdict.Staged), hostChanged(verdict.No)},
		"it meets another switch":               {dryRun(switchLocked), is(verdict.Locked), because(cause.SwitchLock)},
		"gc succeeds":                           {deletion(), then(record.CleanedUp{}), goesOn},
		"its boot loader fails":                 {deletion(exits("1")), is(verdict.Refused)},
		"nixos-rebuild gets ahead of gc":        {deletion(func(w *world) { w.activation.Run.Switch.Superseded = true }), is(verdict.Locked)},
		"a preview of gc can't connect":         {then(record.CleanedUp{Failure: &cause.Failure{Connection: true}, Preview: true}), is(verdict.Unknown)},
		"exec succeeds":                         {then(record.Executed{}), goesOn},
		"plan finds a step to run":              {upToDate, with(dump), func(w *world) { w.node.Before[0].Always = true }, probe, then(record.Idle{}), is(verdict.Updated)},
		"a large plan hides no wrong host":      {probe, then(record.Claimed{Refusal: "it is db"}, record.Unfit("too large")), is(verdict.WrongHost)},
		"an unchanged host's plan is too large": {upToDate, probe, lastRuns(newSystem), then(record.Unfit("too large")), is(verdict.Refused)},
	}.run(t)
}

func TestWhatTheReportKeeps(t *testing.T) {
	fromGit := func(w *world) {
		w.options.Source = &job.Source{Revisions: map[string]*host.Revision{"web": {Commit: strings.Repeat("a", 40)}}}
	}
	hasRevision := question("has a revision", func(w *world) bool { return w.result().Revision != "" })
	isRollback := question("is a rollback", func(w *world) bool { return w.result().Rollback })
	isPartial := question("names the selected profiles", func(w *world) bool { return w.result().Only != nil })
	target := question("generation of the phase", func(w *world) int { return w.r.Report().Generation })
	phaseOK := question("the phase went well", func(w *world) bool { return w.r.Report().OK })
	toplevel := question("toplevel", func(w *world) string { return w.result().Toplevel })
	built := question("built", func(w *world) string { return strings.Join(w.result().Built, " ") })
	hasFrom := question("has the earlier state", func(w *world) bool { return w.result().From != nil })
	seconds := question("seconds of the phase and of all", func(w *world) string { return fmt.Sprint(w.r.Report().Seconds, w.result().Seconds) })
	situations{
		"a deploy":   {deploy, hasRevision(true), isRollback(false), isPartial(false)},
		"a rollback": {asRollback, probe, target(4), activate(), target(0), finalize(), hasRevision(false), isRollback(true)},
		"a rollback that must wait has no target yet": {asRollback, lockedByAnn, probe, target(0)},
		"a failed undo":  {probe, phaseOK(true), then(record.Undone{Step: drain.Step, Failure: denied}), phaseOK(false), shows("drain: not undone: permission denied")},
		"a flaky link":   {deploy, then(record.Ended{Reconnects: 1}), says("reconnected"), omits("times")},
		"a build":        {goal(job.GoalBuild), then(record.Foregone{Decision: &verdict.Decision{Verdict: verdict.Staged}}), built(newSystem), hasFrom(false)},
		"a failed build": {goal(job.GoalBuild), then(record.Foregone{Decision: &verdict.Decision{Verdict: verdict.BuildFailed}}), built("")},
		"two phases":     {probe, then(record.Ended{Seconds: 1}), activate(), finalize(), then(record.Ended{Seconds: 2}), seconds("2 3"), built(""), hasFrom(true), noNotes},
		"a rollback's target comes from the host": {asRollback, func(w *world) { w.node.Toplevel = storepath.Path{} }, probe, in(job.Wait), target(4), toplevel(newSystem)},
		"a refused rollback has none":             {asRollback, probe, then(record.Claimed{Refusal: "it is db"}), phaseOK(false), target(0)},
	}.run(t, fromGit)
}
