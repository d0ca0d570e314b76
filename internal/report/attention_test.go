package report

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestDetailedExitCodes(t *testing.T) {
	with := func(c Condition, drift ...string) Status {
		s := Status{Drift: drift}
		s.Find(c, "")
		return s
	}
	reboot, outdated, broken := with(AwaitsReboot), with(Outdated, "runs another"), with(Broken)
	both := with(Outdated, "runs another")
	both.Find(AwaitsReboot, "")
	for name, tt := range map[string]struct {
		hosts           []Status
		plain, detailed int
	}{
		"fine or optional":    {[]Status{with(Fine), {Verdict: verdict.Skipped}}, 0, 0},
		"a crash loop":        {[]Status{with(Restarting)}, 0, 7},
		"a new kernel":        {[]Status{reboot}, 0, 8},
		"after boot":          {[]Status{with(AwaitsReboot, "runs another")}, 5, 8},
		"during a deploy":     {[]Status{with(Deploying, "a switch")}, 5, 5},
		"outdated and kernel": {[]Status{both, reboot}, 5, 5},
		"a failed unit":       {[]Status{broken}, 7, 7},
		"broken and outdated": {[]Status{outdated, broken, reboot}, 7, 7},
		"unreachable":         {[]Status{broken, {Verdict: verdict.Unreachable}}, 1, 1},
	} {
		var all []DetailedStatus
		for _, s := range tt.hosts {
			all = append(all, DetailedStatus{s})
		}
		plain, detailed := Summarize(tt.hosts, false, 0).ExitCode, Summarize(all, false, 0).ExitCode
		if plain != tt.plain || detailed != tt.detailed {
			t.Errorf("%s: got %d and %d, want %d and %d", name, plain, detailed, tt.plain, tt.detailed)
		}
	}
}
