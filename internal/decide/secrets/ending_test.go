package secrets

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestTheFateOfOldValues(t *testing.T) {
	// Each deploy has had secrets to write, unless its row says otherwise.
	for name, c := range map[string]struct {
		ending Ending
		want   Fate
	}{
		"all went well":                          {Ending{Verdict: verdict.Updated, Written: true, Proven: true}, Forget},
		"nobody has checked the units":           {Ending{Verdict: verdict.Updated, Written: true}, Keep},
		"the units work, but no login does":      {Ending{Verdict: verdict.NoLogin, Written: true, Proven: true}, Keep},
		"that lock-out is rolled back":           {Ending{Verdict: verdict.NoLogin, Written: true, Proven: true, Rejected: true}, Restore},
		"the test login was interrupted":         {Ending{Verdict: verdict.Unknown, Written: true, Proven: true}, Keep},
		"a later step has failed":                {Ending{Verdict: verdict.AfterFailed, Written: true, Proven: true}, Keep},
		"the outer deploy needs them":            {Ending{Verdict: verdict.Updated, Written: true, Proven: true, OuterDeployNeedsOld: true}, Keep},
		"the host is on its old system":          {Ending{Verdict: verdict.BeforeFailed, Written: true, OnOldSystem: true}, Restore},
		"nothing was written":                    {Ending{Verdict: verdict.BeforeFailed, OnOldSystem: true}, Keep},
		"an earlier try's system is rolled back": {Ending{Verdict: verdict.WentBack, OnOldSystem: true}, Restore},
		"a reboot has left the trial":            {Ending{Verdict: verdict.WentBack, Written: true, OnOldSystem: true, LeftTrial: true}, Keep},
		"only a profile has failed":              {Ending{Verdict: verdict.WentBack, Written: true, OnOldSystem: true, OnlyProfileFailed: true}, Keep},
		"a rollback has failed":                  {Ending{Verdict: verdict.BeforeFailed, Written: true, OnOldSystem: true, LiveRollback: true}, Keep},
		"a rollback has succeeded":               {Ending{Verdict: verdict.Switched, Written: true, Proven: true, LiveRollback: true}, Forget},
	} {
		if got := c.ending.OldValues(); got != Keep {
			t.Errorf("%s, but no secrets were involved: got %d", name, got)
		}
		c.ending.Involved = true
		if got := c.ending.OldValues(); got != c.want {
			t.Errorf("%s: got %d, expected %d", name, got, c.want)
		}
	}
}

func TestNoFailureSettlesTheSecrets(t *testing.T) {
	for _, row := range verdict.Table() {
		ending := Ending{Verdict: row.Verdict, Involved: true, Written: true, Proven: true}
		if settles := ending.OldValues() == Forget; settles != (row.Class == verdict.Good) {
			t.Errorf("%s: the host forgets the old values: %t", row.Verdict, settles)
		}
	}
}
