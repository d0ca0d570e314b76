package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Systems that are nowhere on disk.
const (
	newSystem = "/nix/store/00000000000000000000000000000001-new"
	earlier   = "/nix/store/00000000000000000000000000000002-earlier"
)

// system makes a toplevel on disk, as the deployer has it in its store.
func system(t *testing.T, name string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "00000000000000000000000000000000-"+name)
	for file, text := range map[string]string{"nixos-version": "x", "bin/switch-to-configuration": "", "system": "x86_64-linux"} {
		path := filepath.Join(dir, file)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestDeployment(t *testing.T) {
	wanted := system(t, "new")
	for _, tt := range []struct {
		name    string
		machine func(*member)
		change  func(*Fleet)
		want    verdict.Verdict
		calls   string
		next    string
	}{
		{"switch", nil, nil, verdict.Switched, "probe copy test login accept finalize", ""},
		{"already there", func(m *member) { m.runs, m.profile, m.boots, m.valid[wanted] = wanted, wanted, wanted, true }, nil, verdict.Unchanged, "probe", ""},
		{"runs new, boots old", func(m *member) { m.runs, m.valid[wanted] = wanted, true }, nil, verdict.Switched, "probe finalize", ""},
		{"push", nil, func(f *Fleet) { f.Goal = job.GoalPush }, verdict.Staged, "probe copy", ""},
		{"boot", nil, func(f *Fleet) { f.Goal = job.GoalBoot }, verdict.Staged, "probe copy finalize", ""},
		{"test", nil, func(f *Fleet) { f.Goal = job.GoalTest }, verdict.Staged, "probe copy test login accept", ""},
		{"build", nil, func(f *Fleet) { f.Goal = job.GoalBuild }, verdict.Staged, "", ""},
		{"loader fails", func(m *member) { m.loaderFails, m.container = true, "incus" }, nil, verdict.Unfinalized, "probe copy test login accept finalize probe",
			"This host is a container (incus), so its manager decides what it boots. Deploy an Incus container with tf-incus; for any other, fix the error, then run again."},
		{"nobody can log in", func(m *member) { m.loginFails = true }, nil, verdict.NoLogin, "probe copy test login login probe", ""},
		{"collects garbage", func(m *member) { m.valid[wanted], m.collects = true, 1 }, nil, verdict.Switched, "probe test copy test login accept finalize", ""},
		{"collects garbage again and again", func(m *member) { m.valid[wanted], m.collects = true, 9 }, nil, verdict.Unscheduled, "probe test copy test", ""},
		{"reboots during the switch", func(m *member) { m.crashes = true }, nil, verdict.Unknown, "probe copy test", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got report.Result
			var calls string
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				if m := s.add("m"); tt.machine != nil {
					tt.machine(m)
				}
				got = s.run(t, t.Context(), wanted, "m", tt.change).results[0]
				calls = s.callsOf("m")
			})
			if got.Verdict != tt.want {
				t.Errorf("%s (%s), want %s", got.Verdict, got.Reason, tt.want)
			}
			if diff := cmp.Diff(tt.calls, calls); diff != "" {
				t.Errorf("calls (-want +got):\n%s", diff)
			}
			if tt.next != "" && got.Next != tt.next {
				t.Errorf("next is %q, want %q", got.Next, tt.next)
			}
		})
	}
}

// Nodes that can't be deployed don't keep the others from it, and an interrupt does.
func TestFleetOrder(t *testing.T) {
	wanted := system(t, "new")
	var order []string
	s := newSite(t)
	s.add("good")
	s.add("late").connects = time.Hour
	s.add("down").refuses = func() error { return refused }
	ctx, cancel := context.WithCancel(t.Context())
	f := s.fleet(func(r report.Record) {
		if r.Announce != nil {
			order = append(order, fmt.Sprintf("%d/%d %s", r.Announce.Index, r.Announce.Total, r.Announce.Node))
		}
		if r.Result != nil && r.Result.Node == "good" {
			cancel()
		}
	})
	results := s.apply(ctx, f, []nodemap.Node{
		{Name: "broken", EvalError: "error: no"}, {Name: "unbuilt", Toplevel: storepath.MustParse(wanted)}, {Name: "down", Toplevel: storepath.MustParse(wanted)},
		{Name: "good", Toplevel: storepath.MustParse(wanted)}, {Name: "late", Toplevel: storepath.MustParse(wanted)},
	}, map[string]error{"unbuilt": errors.New("builder failed")})
	var verdicts []verdict.Verdict
	for _, r := range results {
		verdicts = append(verdicts, r.Verdict)
	}
	if diff := cmp.Diff([]verdict.Verdict{verdict.EvalFailed, verdict.BuildFailed, verdict.Unreachable, verdict.Switched, verdict.NotStarted}, verdicts); diff != "" {
		t.Errorf("verdicts (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"1/5 broken", "2/5 unbuilt", "3/5 down", "4/5 good"}, order); diff != "" {
		t.Errorf("announcements (-want +got):\n%s", diff)
	}
}
