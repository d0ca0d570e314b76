package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestHostsThatRescueThemselves(t *testing.T) {
	// rescued is an activation that cuts the host off. Only the reading after its timer shows the rescue.
	rescued := func(rescue host.Rescue, outcome move) move {
		rescue.Run, rescue.Events = "ours", append(rescue.Events, "lost its route")
		return all(probe, pass(drain), activate(loginFails(cutOff), func(w *world) {
			during := w.now
			outcome(w)
			w.now.Rescue = rescue
			w.do(timerEnds("ended", w.now.Running))
			w.now = during
		}))
	}
	triesLogin := question("needs another test login", func(w *world) bool { return w.activation.NeedsAnotherLogin(w.r) })
	byReboot := host.Rescue{Stuck: true, Failed: true, Rebooted: true}
	rebooted := rescued(byReboot, restartsInto(oldSystem))
	saw := func(evidence string) []string { return []string{"the host was cut off: " + evidence} }
	logins := func(first, second *cause.Failure) move {
		return all(probe, pass(drain), activate(loginFails(first), timerEnds("ended", oldSystem), secondLogin(second)))
	}
	unsigned := &cause.Failure{Cause: cause.Cause{Kind: cause.NoSignature}}
	situations{
		"it is back, but locked":    {logins(denied, denied), is(verdict.NoLogin), because(cause.RescueFailed), then(record.LockOutSeen("/run is full\n")), says(message.QuoteMark + "/run is full")},
		"that login is interrupted": {logins(denied, &cause.Failure{Interrupted: true}), is(verdict.Unknown)},
		"that login is not signed":  {logins(denied, unsigned), is(verdict.NoLogin)},
		"neither login is":          {logins(unsigned, unsigned), is(verdict.RolledBack), says("not signed either")},
		"no mount has failed":       {rescued(host.Rescue{Emergency: true, Events: saw("it went into emergency mode")}, runs(oldSystem)), because(cause.RescuedFromIsolation)},
		"its gateway was down":      {rescued(host.Rescue{Events: saw("its gateway did not answer")}, runs(oldSystem)), because(cause.GatewayDown)},
		"it ran a specialisation": {runs(otherSystem), func(w *world) {
			w.now.Specialisations = []host.Specialisation{{Name: "gui", System: otherSystem, Base: oldSystem}, {Name: "gui", System: newSystem + "-gui", Base: newSystem}}
		}, rebooted, secrets(record.PlaceAgain)},
		"it switches back":            {rescued(host.Rescue{}, runs(oldSystem)), triesLogin(true), is(verdict.RolledBack), because(0), says("lost its route")},
		"it stops a stuck activation": {rescued(host.Rescue{Stuck: true, Emergency: true}, runs(oldSystem)), because(cause.RescuedFromHang), says("did not finish")},
		"it does so in a rollback":    {asRollback, rescued(host.Rescue{Emergency: true}, runs(oldSystem)), because(cause.TargetRescued)},
		"it leaves emergency mode":    {rescued(host.Rescue{Emergency: true}, runs(oldSystem)), because(cause.RescuedFromEmergency)},
		"it gives up":                 {rescued(host.Rescue{Failed: true}, runs(newSystem)), triesLogin(false), is(verdict.NoLogin), because(cause.RescueFailed), cleanup(record.Leave)},
		"its switch back fails":       {rescued(host.Rescue{Stuck: true}, runs(newSystem)), is(verdict.NoLogin), because(0)},
		"it reboots, and gets its secrets": {rebooted, triesLogin(false), is(verdict.Rebooted), because(cause.RescueRebooted), secrets(record.PlaceAgain),
			then(record.SecretsPlacedAgain{}), says("those of the current map"), cleanup(record.Revert)},
		"it stays drained without them":  {rebooted, over, then(record.SecretsPlacedAgain{Failure: denied}), says("lost its secrets"), cleanup(record.Leave)},
		"--no-secrets":                   {noSecrets, rebooted, secrets(record.Leave)},
		"they are on its disk":           {onDisk, rebooted, secrets(record.Leave), cleanup(record.Revert)},
		"it reboots into another system": {rescued(byReboot, restartsInto(otherSystem)), secrets(record.Leave)},
		"its reboot has not happened":    {rescued(byReboot, runs(oldSystem)), because(cause.RescuedFromHang), secrets(record.Leave)},
		"somebody resets it":             {rescued(host.Rescue{Failed: true}, restartsInto(oldSystem)), is(verdict.Rebooted), because(0), secrets(record.Leave)},
	}.run(t, with(drain), passwordIs(host.SecretSame))
}

func TestStoppingAStuckSwitch(t *testing.T) {
	situations{
		"it stops":            {then(record.SwitchStopped{What: app}), activate(), finalize(), is(verdict.Switched), says("stopped: " + app)},
		"it can't be stopped": {then(record.SwitchStopped{Failure: &cause.Failure{Exited: true}}), is(verdict.Locked), because(cause.SwitchLock)},
		"contact is lost":     {then(record.SwitchStopped{Failure: cutOff}), is(verdict.Unknown)},
	}.run(t, asRollback, probe)
}
