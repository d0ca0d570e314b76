package history

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestLockouts(t *testing.T) {
	at := func(second int64, node string, v verdict.Verdict) Run {
		r := report.Result{Time: time.Unix(second, 0), Node: node, Verdict: v}
		if v != verdict.Unreachable {
			r.From = &host.Systems{}
		}
		return Run{Results: []report.Result{r}}
	}
	locked := at(2, "web", verdict.NoLogin)
	for name, tt := range map[string]struct {
		other Run
		want  bool
	}{
		"reached before":     {at(1, "web", verdict.Switched), true},
		"unreachable since":  {at(3, "web", verdict.Unreachable), true},
		"another node since": {at(3, "db", verdict.Switched), true},
		"only probed since":  {at(3, "web", verdict.CopyFailed), true},
		"as wanted since":    {at(3, "web", verdict.Unchanged), false},
		"reached since":      {at(3, "web", verdict.Degraded), false},
	} {
		for _, runs := range [][]Run{{locked, tt.other}, {tt.other, locked}} {
			if _, got := Lockouts(runs)["web"]; got != tt.want {
				t.Errorf("%s: locked out is %v", name, got)
			}
		}
	}
}
