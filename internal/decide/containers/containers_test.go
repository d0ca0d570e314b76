package containers

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
)

func seconds(patience, settle, afterCrash time.Duration) guests.Limits {
	return guests.Limits{Patience: patience * time.Second, Settle: settle * time.Second, AfterCrash: afterCrash * time.Second}
}

func TestHowLongAJobWaits(t *testing.T) {
	const s = time.Second
	for name, tt := range map[string]struct {
		in              Input
		limits, guarded guests.Limits
	}{
		"a deploy":                {Input{SettleTime: 2 * s, ConfirmTime: 200 * s}, seconds(30, 2, 10), seconds(30, 2, 10)},
		"with a long settle time": {Input{SettleTime: 20 * s, ConfirmTime: 60 * s}, seconds(30, 20, 20), seconds(15, 15, 15)},
		"without one":             {Input{ConfirmTime: 200 * s}, seconds(10, 0, 0), seconds(10, 0, 0)},
		"a rollback":              {Input{IsUrgent: true, SettleTime: 2 * s, ConfirmTime: 20 * s}, seconds(10, 2, 2), seconds(5, 2, 2)},
	} {
		if p := Decide(tt.in); p.Limits != tt.limits || p.GuardedLimits != tt.guarded {
			t.Errorf("%s: %+v, and under a guard %+v", name, p.Limits, p.GuardedLimits)
		}
	}
}

func TestWhichLossesAFailsForLossesFor(t *testing.T) {
	for name, tt := range map[string]struct {
		in           Input
		own, earlier bool
	}{
		"a retry":                     {Input{FailsForLosses: true, System: "/lossy", StartsSystem: true}, true, true},
		"the retry of a rotation":     {Input{FailsForLosses: true, System: "/lossy", FinishesRotation: true}, true, true},
		"another system":              {Input{FailsForLosses: true, System: "/next", StartsSystem: true}, true, false},
		"only a boot entry":           {Input{FailsForLosses: true, System: "/lossy"}, true, false},
		"a rollback to the lossy one": {Input{System: "/lossy", StartsSystem: true}, false, false},
	} {
		tt.in.EarlierLosses = []guests.Record{{System: "/older"}, {System: "/lossy"}}
		if p := Decide(tt.in); p.AnswersForOwn != tt.own || p.AnswersForEarlier != tt.earlier {
			t.Errorf("%s: answers for its own: %t, and for earlier ones: %t", name, p.AnswersForOwn, p.AnswersForEarlier)
		}
	}
}
