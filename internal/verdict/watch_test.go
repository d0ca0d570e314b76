package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestWhichLineTellsOfTheLastWatch(t *testing.T) {
	watch := &host.WatchRecord{State: host.WatchUnfinished}
	watched := host.Change{Deploy: "watched", Step: host.ChangeActivates, System: "/a", Watch: watch}
	for _, tt := range []struct {
		name  string
		later host.Change
		want  string
	}{
		{"the end of the watch", host.Change{Deploy: "end", Step: host.ChangeKeeps, Purpose: host.ForWatch, System: "/a", Watch: watch}, "end"},
		{"a line that has changed nothing", host.Change{Step: host.ChangeKeeps, Purpose: host.ForFailure, System: "/a"}, "watched"},
		{"a watch of other systems", host.Change{System: "/b", Watch: watch, Before: host.Snapshot{Running: "/c", Profile: "/c"}}, "watched"},
		{"a deploy without a watch", host.Change{System: "/a"}, ""},
		{"a rollback to the system", host.Change{Deploy: "back", System: "/a", Purpose: host.ForRollback, Watch: watch}, ""},
		{"another system has run since", host.Change{System: "/b", Before: host.Snapshot{Running: "/a"}}, ""},
		{"another one has become the default", host.Change{System: "/b", Before: host.Snapshot{Profile: "/a"}}, ""},
	} {
		got := ""
		if c := LastWatch([]host.Change{watched, tt.later}, "/a"); c != nil {
			got = c.Deploy
		}
		if got != tt.want {
			t.Errorf("%s: expected the line %q, got %q", tt.name, tt.want, got)
		}
	}
}

func TestWhichDeployHasBroughtASystem(t *testing.T) {
	h := History{changes: []host.Change{
		{Deploy: "1", System: "/a"}, {Deploy: "2", System: "/a"}, {Deploy: "3", System: "/b"}, {Deploy: "4", System: "/a", Purpose: host.ForRollback},
	}}
	for system, want := range map[string]string{"/a": "2", "/b": "3", "/c": ""} {
		if c, found := h.DeployOf(system); c.Deploy != want || found != (want != "") {
			t.Errorf("%s: expected the deploy %q, got %q (%t)", system, want, c.Deploy, found)
		}
	}
}

func TestARetryAfterAnotherDeployCountsAlone(t *testing.T) {
	run := &host.RunRecord{ID: "run"}
	first, retry := host.Change{Deploy: "first", Run: run}, host.Change{Deploy: "retry", Run: run}
	for name, tt := range map[string]struct {
		changes []host.Change
		want    string
	}{
		"nothing between":    {[]host.Change{first, retry}, "first"},
		"a rollback between": {[]host.Change{first, {Deploy: "x", Purpose: host.ForRollback}, retry}, "first"},
		"a deploy between":   {[]host.Change{first, {Deploy: "x"}, retry}, "retry"},
	} {
		if got := (History{changes: tt.changes}).FirstOf("run").Deploy; got != tt.want {
			t.Errorf("%s: expected %q, got %q", name, tt.want, got)
		}
	}
}
