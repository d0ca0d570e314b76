package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestOnlyAGoodActivationMayGoWithoutTheTimer(t *testing.T) {
	const flag = "--confirm-timeout 0"
	rolledBack := all(loginFails(denied), timerEnds("ended", oldSystem))
	rejected := &cause.Failure{Class: cause.NotRoot, Text: message.Of("sudo rejected the password")}
	recorded := func(status string) move {
		return all(unseen(rejected), rolledBack, func(w *world) {
			h := &w.activation.Return.Host
			h.Runs = append(h.Runs, host.Run{ID: "ours", Name: host.Activating, State: "ended", ExitStatus: status})
		})
	}
	hidden := func(w *world) { w.activation.Return.Host.FaultyActivations = []string{"ours"} }
	mends := all(is(verdict.RolledBack), because(cause.ActivationSentBack), omits(flag))
	situations{
		"it has ended well":            {probe, activate(rolledBack), means(flag)},
		"its script has failed":        {probe, activate(exits("2"), rolledBack), mends},
		"a unit has failed":            {probe, activate(appFails, rolledBack), mends},
		"only an old failure":          {appFails, probe, activate(exits("4"), rolledBack), means(flag)},
		"unseen, and good":             {probe, activate(recorded("0")), means(flag), says("sudo rejected"), omits("if the activation hangs")},
		"unseen, and failed":           {probe, activate(recorded("2")), mends},
		"unseen, with a failed unit":   {probe, activate(recorded("4")), mends},
		"unseen, with an old failure":  {appFails, probe, activate(recorded("4")), means(flag)},
		"which hides a failed snippet": {appFails, probe, activate(recorded("4"), hidden), mends},
		"the target of a rollback":     {asRollback, probe, activate(exits("2"), rolledBack), because(cause.TargetRescued), omits(flag)},
	}.run(t)
}
