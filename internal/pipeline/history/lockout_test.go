package history

import (
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// ended is a run with one result.
func ended(second int64, goal, node string, v verdict.Verdict) Run {
	r := report.Result{Time: time.Unix(second, 0), Node: node, Verdict: v, Class: v.Row().Class}
	if v != verdict.Unreachable {
		r.From = &host.Systems{}
	}
	return Run{Head: Head{Goal: goal}, Results: []report.Result{r}}
}

// killed is a run that was killed in the turn of web.
func killed(second int64, goal string) Run {
	r := Run{Head: Head{Goal: goal}, Nodes: []string{"web"}, Begun: map[string]bool{"web": true}}
	r.add(report.Record{Phase: &report.Phase{Time: time.Unix(second, 0), Node: "web", Name: report.Probe, OK: true}})
	return r
}

func TestLockouts(t *testing.T) {
	const apply = report.GoalSwitch
	for name, tt := range map[string]struct {
		other             Run
		locked, unsettled bool
	}{
		"reached before":     {ended(1, apply, "web", verdict.Switched), true, true},
		"unreachable since":  {ended(3, apply, "web", verdict.Unreachable), true, true},
		"another node since": {ended(3, apply, "db", verdict.Switched), true, true},
		"only probed since":  {ended(3, apply, "web", verdict.CopyFailed), true, true},
		"a push since":       {ended(3, report.GoalPush, "web", verdict.Staged), true, true},
		"a dry run since":    {ended(3, report.GoalDryActivate, "web", verdict.ActivationFailed), true, true},
		"secrets since":      {ended(3, report.GoalSecrets, "web", verdict.Unchanged), true, true},
		"a boot entry since": {ended(3, report.GoalBoot, "web", verdict.Staged), false, false},
		"as wanted since":    {ended(3, apply, "web", verdict.Unchanged), false, false},
		"a cut step since":   {ended(3, apply, "web", verdict.AfterFailed), true, true},
		"reached since":      {ended(3, apply, "web", verdict.Degraded), false, true},
	} {
		for _, cutOff := range []Run{ended(2, apply, "web", verdict.NoLogin), ended(2, report.GoalSecrets, "web", verdict.Unknown), killed(2, apply)} {
			newestFirst := []Run{tt.other, cutOff}
			if tt.other.Results[0].Time.Unix() < 2 {
				slices.Reverse(newestFirst)
			}
			if got := Unsettled(newestFirst, "web"); got != tt.unsettled {
				t.Errorf("%s: unsettled is %v after %+v", name, got, cutOff)
			}
			for _, runs := range [][]Run{{cutOff, tt.other}, {tt.other, cutOff}} {
				if _, got := Lockouts(runs)["web"]; got != tt.locked {
					t.Errorf("%s: locked out is %v after %+v", name, got, cutOff)
				}
			}
		}
	}
}

func TestRunsThatLockNobodyOut(t *testing.T) {
	going := killed(1, report.GoalSwitch)
	going.Running = true
	if got := Lockouts([]Run{going, killed(1, report.GoalPush)}); len(got) > 0 {
		t.Errorf("a run that is still going or a killed push counts: %+v", got)
	}
}

func TestRebootOfAKilledRun(t *testing.T) {
	const system = "/nix/store/new"
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	turn := report.Record{Announce: &report.Announce{Time: at(1), Node: "web", Toplevel: system}}
	begins := func(node string, phase report.PhaseName) report.Record {
		return report.Record{Progress: &report.Progress{Time: at(2), Node: node, Phase: phase, Begins: true}}
	}
	ends := func(second int64, node string, phase report.PhaseName, ok bool) report.Record {
		return report.Record{Phase: &report.Phase{Time: at(second), Node: node, Name: phase, OK: ok}}
	}
	type records = []report.Record
	waits := records{turn, ends(1, "web", report.Probe, true), begins("web", report.Reboot)}
	for name, tt := range map[string]struct {
		runs []records
		want string
	}{
		"killed in the wait":           {[]records{waits}, system},
		"killed in the copy":           {[]records{{turn, begins("web", report.Copy)}}, ""},
		"killed in another's reboot":   {[]records{{turn, begins("db", report.Reboot)}}, ""},
		"killed after the host's boot": {[]records{append(slices.Clip(waits), ends(3, "web", report.Reboot, true))}, ""},
		"killed after the time limit":  {[]records{append(slices.Clip(waits), ends(3, "web", report.Reboot, false))}, system},
		"a retry is killed too":        {[]records{waits, {turn, ends(4, "web", report.Connect, false)}}, system},
		"another host answers":         {[]records{waits, {turn, ends(4, "db", report.Probe, true)}}, system},
		"the host answers again":       {[]records{waits, {turn, ends(4, "web", report.Probe, true)}}, ""},
	} {
		dir := t.TempDir()
		for i, run := range tt.runs {
			w := NewWriter(dir, Head{Verb: "apply", Goal: report.GoalSwitch, Time: at(int64(i))})
			for _, r := range run {
				if err := w.Handle(r); err != nil {
					t.Fatal(err)
				}
			}
			w.Close()
		}
		heads, _ := Heads(dir)
		runs, err := Load(dir, heads...)
		if got := Lockouts(runs)["web"]; err != nil || got.Verdict != verdict.Unknown || got.Toplevel != tt.want {
			t.Errorf("%s: expected the system %q, got %q (%s, %v)", name, tt.want, got.Toplevel, got.Verdict, err)
		}
	}
}
