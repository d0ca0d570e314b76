package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func passwordIs(state host.SecretState) move {
	return func(w *world) {
		w.node.Secrets = map[string]nodemap.Secret{"password": {Restart: []string{app}}}
		w.now.Secrets = []host.Secret{{Name: "password", State: state}}
	}
}

var (
	newPassword = passwordIs(host.SecretChanged)
	secrets     = afterwards("cleanup of secrets", func(r *record.Record) record.Cleanup { return r.Secrets().Cleanup() })
)

func keptOld(w *world) { w.now.OldSecrets = w.now.Running }

func onDisk(w *world) { w.node.Secrets["password"] = nodemap.Secret{Path: "/var/keys/password"} }

func place(why *cause.Failure) move {
	return func(w *world) {
		w.do(probe, in(job.Secrets, record.Placed{Names: []string{"password"}, Failure: why}), passwordIs(host.SecretSame))
		w.now.OldSecrets = w.now.Running
	}
}

func (w *world) restarted() verdict.Renewed {
	return verdict.Renewed{After: w.now, Restarted: []verdict.Restarted{{Name: app, After: "active"}}}
}

func restart(w *world) { w.do(in(job.Restart, record.Restarted{Renewed: w.restarted()})) }
func restore(w *world) { w.do(over, then(record.SecretsRestored{Restart: new(w.restarted())})) }

func TestRotatingASecret(t *testing.T) {
	rotated, broken := all(place(nil), restart), all(place(nil), appFails, restart)
	rejected := all(then(record.SecretsRejected{}), secrets(record.Revert))
	restartFails := func(why *cause.Failure) move { return all(place(nil), in(job.Restart, record.Restarted{Failure: why})) }
	lockedOut := then(record.LoggedIn{After: record.AfterNewSecrets, Failure: denied})
	left := all(secrets(record.Leave), then(record.SecretsLeft{}))
	earlierFailure := func(w *world) { w.now.SecretsOpen = true }
	byRollback := all(asRollback, func(w *world) { w.now.Generation, w.now.OldSecrets = 4, newSystem }, probe)
	situations{
		"it works":                                        {place(nil), shows("placed password"), restart, shows("restarted with new secrets: " + app), is(verdict.Updated), secrets(record.Forget), noNotes},
		"nobody has checked the service":                  {place(nil), is(verdict.Degraded)},
		"it was never placed":                             {probe, is(verdict.Degraded)},
		"it can't be written":                             {place(denied), is(verdict.BeforeFailed), hostChanged(verdict.Maybe), secrets(record.Revert)},
		"Ctrl-C while it is written":                      {place(ctrlC), is(verdict.NotStarted), hostChanged(verdict.Maybe), newPassword, restore, hostChanged(verdict.No), says("old secrets again"), omits("newly added")},
		"a first secret stays after that":                 {passwordIs(host.SecretMissing), place(ctrlC), restore, hostChanged(verdict.Maybe), says("newly added")},
		"the service rejects it":                          {broken, rollsBack("nothing"), is(verdict.Degraded), because(cause.NewSecrets), advises(true), blames(false), left, noNotes},
		"that is accepted":                                {acceptDegraded, broken, is(verdict.Updated)},
		"autoRollback restores the old one":               {autoRollback, broken, rollsBack("secrets"), rejected, newPassword, appWorks, restore, is(verdict.WentBack), because(cause.RejectedSecrets), advises(false)},
		"a check with autoRollback does too":              {with(health), broken, rollsBack("secrets")},
		"the old one doesn't help":                        {broken, rejected, newPassword, restore, is(verdict.Degraded), says("does not run with them")},
		"nobody can tell whether it helps":                {broken, rejected, newPassword, appWorks, systemdHangs, restore, is(verdict.Degraded)},
		"the old one doesn't come back":                   {broken, rejected, appWorks, restore, is(verdict.Degraded), says("NOT RESTORED")},
		"contact is lost while it is restored":            {broken, rejected, then(record.SecretsRestored{Failure: cutOff}), says("NOT RESTORED")},
		"the host reboots before that":                    {broken, rejected, restartsInto(newSystem), restore, says("lost its secrets"), omits("NOT RESTORED")},
		"it locks us out":                                 {rotated, lockedOut, question("the secrets have locked us out", func(w *world) bool { return w.r.Outcome().SecretsLockedOut() })(true), rollsBack("secrets"), rejected, newPassword, restore, because(cause.LockOutSentBack)},
		"a lock-out is allowed":                           {noTimer, rotated, lockedOut, rollsBack("nothing"), is(verdict.NoLogin), secrets(record.Leave)},
		"contact is lost in the restart":                  {restartFails(cutOff), is(verdict.Unknown), left, says("keeps the old ones")},
		"Ctrl-C in the restart":                           {restartFails(ctrlC), is(verdict.Unknown)},
		"the restart can't be run":                        {autoRollback, restartFails(denied), rollsBack("nothing"), is(verdict.Degraded)},
		"the old one can't be removed":                    {rotated, over, then(record.SecretsKept{Failure: denied}), is(verdict.Updated), says("still on the host")},
		"somebody replaces it meanwhile":                  {rotated, over, then(record.SecretsKept{Failure: denied, Foreign: true}), is(verdict.Degraded)},
		"contact is lost at the last check":               {rotated, over, then(record.SecretsKept{Failure: cutOff}), is(verdict.Unknown), because(cause.UnseenSecrets)},
		"it repairs an earlier failure":                   {earlierFailure, rotated, secrets(record.Forget)},
		"the deploy that runs us still needs the old one": {nested, earlierFailure, rotated, secrets(record.Leave)},
		"a reboot loses the old key on the disk": {onDisk, probe, in(job.Secrets, record.Placed{Names: []string{"password"}, Failure: denied}), passwordIs(host.SecretSame),
			restartsInto(newSystem), restore, says("NOT RESTORED"), omits("lost its secrets")},
		"restoring it undoes an earlier deploy too": {earlierFailure, place(ctrlC), newPassword, restore, says("an earlier deploy"), hostChanged(verdict.No)},
		"it is placed with the restart": {probe, passwordIs(host.SecretSame), in(job.Restart, record.Placed{Names: []string{"password"}}), restart,
			shows("placed password; restarted with new secrets: " + app)},
		"the verb rollback restores the old one": {asRollback, func(w *world) { w.now.Generation, w.now.OldSecrets = 4, newSystem }, probe, in(job.Secrets, record.Placed{}),
			restart, shows("restarted with old secrets: " + app), is(verdict.Updated), says("restored the secrets")},
		"a check rejects it":                        {with(health), rotated, fail(health, denied), rollsBack("secrets"), omits("had this system before")},
		"the units can't be listed":                 {autoRollback, place(nil), systemdHangs, restart, rollsBack("nothing"), is(verdict.Unknown)},
		"the host has kept no old one":              {autoRollback, place(nil), func(w *world) { w.now.OldSecrets = "" }, appFails, restart, rollsBack("nothing"), hostChanged(verdict.Yes)},
		"a retry has nothing to write":              {autoRollback, earlierFailure, passwordIs(host.SecretSame), keptOld, probe, then(record.Placed{}), appFails, restart, rollsBack("secrets"), hostChanged(verdict.Yes)},
		"Ctrl-C in that retry":                      {earlierFailure, probe, then(record.Placed{}), in(job.Switch, record.Interrupted{}), hostChanged(verdict.No)},
		"--no-secrets restores none":                {noSecrets, with(health), earlierFailure, keptOld, probe, fail(health, denied), rollsBack("nothing")},
		"the copy fails before it":                  {probe, then(record.Copied{Failure: cutOff}), secrets(record.Leave)},
		"its owner is missing":                      {place(nil), passwordIs(host.SecretLate), restart, because(cause.SecretsAmiss)},
		"the deploy that runs us has changed none":  {nested, rotated, secrets(record.Forget)},
		"a rollback can't restore it":               {byRollback, in(job.Secrets, record.Placed{Failure: denied}), is(verdict.BeforeFailed), secrets(record.Leave)},
		"the old one fails in a rollback":           {byRollback, in(job.Secrets, record.Placed{}), appFails, restart, advises(false)},
		"it can't be written with the restart":      {probe, in(job.Restart, record.Placed{Failure: denied}), is(verdict.Degraded)},
		"the old one's copies stay":                 {broken, rejected, newPassword, appWorks, func(w *world) { w.add(record.SecretsRestored{Restart: new(w.restarted()), Failure: denied}) }, is(verdict.Degraded), says("NOT RESTORED")},
		"an ignored service stays down":             {ignoringApp, rotated, lockedOut, rejected, newPassword, appFails, restore, is(verdict.WentBack)},
		"somebody switches the host meanwhile":      {broken, rejected, newPassword, appWorks, runs(otherSystem), restore, is(verdict.Degraded)},
		"an even older one comes back":              {earlierFailure, broken, rejected, appWorks, restore, is(verdict.WentBack), omits("NOT RESTORED")},
		"a later probe has seen the new one":        {earlierFailure, place(nil), probe, in(job.Switch, record.Interrupted{}), restore, hostChanged(verdict.Maybe)},
		"a node without secrets has none to check":  {func(w *world) { w.node.Secrets = nil }, rotated, over, then(record.SecretsKept{Failure: cutOff}), is(verdict.Updated)},
		"a check of it fails without autoRollback":  {with(migrate), rotated, fail(migrate, denied), because(0)},
		"a reboot keeps a key that wasn't written":  {onDisk, probe, in(job.Secrets, record.Placed{Failure: denied}), restartsInto(newSystem), restore, omits("NOT RESTORED")},
		"the old one works after Ctrl-C in a login": {rotated, then(record.LoggedIn{Failure: ctrlC}), rollsBack("secrets")},
	}.run(t, upToDate, newPassword)
}

func TestRollbackWithALostSecret(t *testing.T) {
	lost := func(w *world) {
		w.node.Secrets = map[string]nodemap.Secret{"password": {Restart: []string{app}}}
		w.now.SecretFacts.Missing = []string{w.node.SecretFile("password")}
	}
	refill := all(probe, in(job.Secrets, record.Placed{Names: []string{"password"}}))
	stays := all(upToDate, appWorks, func(w *world) { w.now.Generation, w.options.Rollback.To = 4, 4 })
	beforeTheSteps := func(w *world) {
		if units := w.r.Secrets().Starved(job.AfterRollback); len(units) > 0 {
			w.add(units)
		}
	}
	starves := func(w *world) {
		w.do(in(job.Restart, record.Restarted{Renewed: verdict.Renewed{After: w.now, Starved: []string{app}}}))
	}
	situations{
		"its current value works":  {refill, activate(appWorks), restart, finalize(), beforeTheSteps, is(verdict.Switched), says("had lost password")},
		"its current value is bad": {refill, activate(), restart, is(verdict.Degraded), because(cause.RefilledSecrets), says("deploy-ssh secrets")},
		"it can't be read or written": {probe, in(job.Secrets, record.Unread{"password"}), activate(), starves, finalize(), beforeTheSteps,
			is(verdict.Degraded), says("lacks password"), means("stays drained")},
		"a host that stays gets it":            {stays, refill, restart, is(verdict.Updated)},
		"a host that stays can't get it":       {stays, probe, in(job.Secrets, record.Unread{"password"}), restart, is(verdict.Unchanged)},
		"--no-secrets leaves its service down": {noSecrets, deploy, beforeTheSteps, is(verdict.Degraded), says("lacks password"), means("stays drained")},
		"that is accepted":                     {noSecrets, acceptDegraded, deploy, beforeTheSteps, is(verdict.Switched)},
		"that service is ignored":              {noSecrets, ignoringApp, deploy, beforeTheSteps, is(verdict.Switched)},
		"the old system does without it":       {noSecrets, probe, activate(appWorks), finalize(), beforeTheSteps, is(verdict.Switched)},
	}.run(t, asRollback, lost, appFails)
}

func TestSecretsBesideASystem(t *testing.T) {
	compare := func(w *world) { w.do(secrets(record.Compare), then(record.SecretsCompared{Host: w.now})) }
	needsToken := func(w *world) { w.now.Needs.Missing = []string{"token"} }
	needs := all(over, then(record.Needs{}))
	steady := question("the services are known to be steady", func(w *world) bool {
		_, steady := w.r.Secrets().RestartReads()
		return steady
	})
	situations{
		"they are unchanged":                     {deploy, compare, needs, is(verdict.Switched)},
		"the activation deletes one":             {deploy, passwordIs(host.SecretMissing), compare, is(verdict.Degraded), because(cause.LostSecrets)},
		"a late reboot loses them":               {deploy, restartsInto(newSystem), lastLook, is(verdict.Degraded)},
		"a crash loses them":                     {probe, activate(restartsInto(oldSystem)), secrets(record.Leave), then(record.SecretsLeft{}), says("lost its secrets")},
		"a failed service doesn't":               {probe, activate(appFails), secrets(record.Leave), then(record.SecretsLeft{}), noNotes},
		"nothing has touched them":               {upToDate, probe, secrets(record.Leave)},
		"the node has none":                      {func(w *world) { w.node.Secrets, w.now.Secrets = nil, nil }, deploy, secrets(record.Leave)},
		"both are new":                           {newPassword, place(nil), steady(false), activate(), steady(true), restart, finalize(), is(verdict.Switched), secrets(record.Forget)},
		"the failed system keeps its new secret": {newPassword, place(nil), activate(appFails), secrets(record.Leave), because(0)},
		"both roll back": {autoRollback, newPassword, place(nil), activate(appFails), rollsBack(oldSystem), rollBack(appWorks), secrets(record.Revert),
			newPassword, restore, is(verdict.WentBack), because(cause.UnitsSentBack)},
		"somebody switches the host after that":                  {newPassword, place(nil), activate(appFails), rollBack(appWorks), runs(otherSystem), restore, is(verdict.Superseded)},
		"together they lock us out":                              {newPassword, place(nil), activate(), restart, then(record.LoggedIn{Failure: denied}), rollsBack(oldSystem)},
		"a service waits for a missing one":                      {needsToken, deploy, needs, is(verdict.Degraded), because(cause.AwaitedSecrets)},
		"--no-secrets only warns of that":                        {noSecrets, needsToken, deploy, needs, is(verdict.Switched), says("token")},
		"so does the goal boot":                                  {goal(job.GoalBoot), needsToken, probe, finalize(), needs, is(verdict.Staged), says("token")},
		"--no-secrets hides no service that a secret has broken": {noSecrets, appFails, func(w *world) { w.now.SecretUnits = []string{app} }, probe, activate(), is(verdict.Degraded)},
		"they are placed after a reboot": {withReboot, newPassword, probe, finalize(), comesUpWith(newSystem), then(record.Placed{Names: []string{"password"}}),
			passwordIs(host.SecretSame), restart, is(verdict.Switched), secrets(record.Forget)},
		"a reboot removes an undeclared one":        {withReboot, passwordIs(host.SecretExtra), probe, finalize(), comesUpWith(newSystem), then(record.Placed{}), is(verdict.Switched)},
		"the next boot creates a key's owner":       {goal(job.GoalBoot), newPassword, onDisk, place(nil), passwordIs(host.SecretLate), restart, finalize(), is(verdict.Staged)},
		"it doesn't bring a missing key":            {goal(job.GoalBoot), newPassword, onDisk, place(nil), passwordIs(host.SecretMissing), restart, is(verdict.Degraded)},
		"--no-secrets doesn't compare them":         {noSecrets, deploy, secrets(record.Leave), restartsInto(newSystem), lastLook, is(verdict.Switched)},
		"a step may have changed them":              {upToDate, with(health), probe, pass(health), compare},
		"their loss is accepted":                    {acceptDegraded, deploy, passwordIs(host.SecretMissing), compare, is(verdict.Switched), says("accepted")},
		"a missing one hides no failure":            {needsToken, probe, activate(exits("2")), needs, is(verdict.ActivationFailed)},
		"the verb secrets leaves one missing":       {goal(job.GoalSecrets), needsToken, probe, needs, is(verdict.Degraded)},
		"a broken service counts without a switch":  {noSecrets, runs(newSystem), appFails, func(w *world) { w.now.SecretUnits = []string{app} }, probe, in(job.Switch, record.Active{}), is(verdict.Degraded), says("-u app")},
		"the restart can't be run":                  {autoRollback, newPassword, place(nil), activate(), in(job.Restart, record.Restarted{Failure: denied}), rollsBack("nothing")},
		"the activation fails before it moves":      {autoRollback, newPassword, place(nil), activate(exits("1"), runs(oldSystem)), rollsBack(oldSystem)},
		"a rollback is not undone after a lock-out": {asRollback, probe, activate(), restart, then(record.LoggedIn{Failure: denied}), rollsBack("nothing")},
		"an earlier try's secret rolls back too":    {newPassword, probe, activate(appFails), rollBack(appWorks), secrets(record.Revert)},
		"also after the timer":                      {newPassword, probe, activate(loginFails(denied), timerEnds("ended", oldSystem)), secrets(record.Revert), runs(otherSystem), restore, is(verdict.Superseded)},
		"unchanged ones don't":                      {probe, activate(appFails), rollBack(appWorks), secrets(record.Leave)},
		"contact is lost with unchanged ones":       {probe, activate(unseen(cutOff)), over, then(record.SecretsLeft{}), omits("new secrets")},
		"nobody checks them after a reboot":         {withReboot, probe, finalize(), reboot(), then(record.Placed{Names: []string{"password"}}), is(verdict.Degraded)},
		"placing them needs a second try there":     {withReboot, probe, finalize(), comesUpWith(newSystem), then(record.Placed{Names: []string{"password"}, Failure: cutOff}), restart, is(verdict.Switched)},
		"our own reboot loses none":                 {withReboot, probe, finalize(), reboot(appFails), over, then(record.SecretsLeft{}), noNotes},
		"a boot sets no owner of a late key":        {goal(job.GoalBoot), func(w *world) { w.node.Secrets["password"] = nodemap.Secret{Path: "/var/key", AfterActivation: true} }, place(nil), passwordIs(host.SecretLate), restart, is(verdict.Degraded)},
		"the goal boot with a reboot":               {goal(job.GoalBoot), withReboot, probe, finalize(), reboot(), restart, is(verdict.Switched)},
		"a boot sets no owner in /run":              {goal(job.GoalBoot), place(nil), passwordIs(host.SecretLate), restart, is(verdict.Degraded)},
		"a failed service is not steady":            {appFails, probe, activate(), steady(false)},
		"nor is one after a wait for other nodes":   {inLockstep, probe, activate(), steady(false)},
		"or after a reboot":                         {withReboot, probe, activate(), finalize(), reboot(), steady(false)},
		"only the new system misses one":            {probe, activate(needsToken), finalize(), needs, is(verdict.Degraded)},
	}.run(t, passwordIs(host.SecretSame))
}
