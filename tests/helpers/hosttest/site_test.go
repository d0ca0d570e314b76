package hosttest

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// errorRecorder collects the errors that would fail a test.
type errorRecorder struct {
	testing.TB
	errors []string
}

func (r *errorRecorder) Errorf(format string, args ...any) {
	headline, _, _ := strings.Cut(fmt.Sprintf(format, args...), "\n")
	r.errors = append(r.errors, headline)
}

// The verb of each row reports that it has switched the host, whatever it has really done.
func TestCheckNoticesAFalseSuccess(t *testing.T) {
	switchHost := func(n *Node) {
		n.SetRunning(NewSystem)
		n.SetProfile(NewSystem, 0)
		n.BootEntry = NewSystem
	}
	for _, tt := range []struct {
		name string
		then func(*Node)
		want []string
	}{
		{"it is true", func(*Node) {}, nil},
		{"the old system runs", func(n *Node) { n.SetRunning("/old") }, []string{"untrue: switched: runs what was asked for"}},
		{"the old system boots", func(n *Node) { n.BootEntry = "/old" }, []string{"untrue: switched: boots what was asked for"}},
		{"no login was tested", func(n *Node) { n.risks("the activation") }, []string{"untrue: switched: a new login has worked since the last change"}},
		{"a connection stays open", func(n *Node) { n.Connection() }, []string{"1 connections are still open"}},
	} {
		recorder := &errorRecorder{TB: t}
		site := NewSite(recorder)
		web := site.Add("web")
		site.Check(job.Options{}, []nodemap.Node{{Name: "web"}}, func(send func(report.Record)) {
			web.Update(func() {
				switchHost(web)
				tt.then(web)
			})
			send(report.Record{Result: &report.Result{Node: "web", Toplevel: NewSystem, Verdict: verdict.Switched, Class: verdict.Good}})
		})
		if !slices.Equal(recorder.errors, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, recorder.errors, tt.want)
		}
	}
}

func TestFaultStrikesOnceAtItsCall(t *testing.T) {
	const identify = shell.Label + ProbeScripts + "identify.sh\n"
	for _, tt := range []struct {
		fault Fault
		want  []int // the exit status of each call
	}{
		{Fault{Kind: FaultDenied, At: "identify"}, []int{1, 0, 0}},
		{Fault{Kind: FaultDenied, At: "identify", Skips: 1}, []int{0, 1, 0}},
		{Fault{Kind: FaultDenied, At: "identify", Late: true}, []int{0, 1, 0}},
		{Fault{Kind: FaultDenied, At: "copy"}, []int{0, 0, 0}},
		{Fault{Kind: FaultDenied, At: AnyMoment, Next: &Fault{Kind: FaultDenied, At: AnyMoment, Skips: 1}}, []int{1, 0, 1}},
	} {
		name := tt.fault.String()
		web := NewSite(t).Add("web")
		web.Fault = &tt.fault
		var got []int
		for range tt.want {
			status, err := web.RunScript(t.Context(), identify, io.Discard)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, status)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

func TestRebootStartsTheBootEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		site := NewSite(t)
		web, node := site.Add("web"), nodemap.Node{Name: "web"}
		web.BootEntry, web.RebootTime = NewSystem, time.Minute
		web.Update(func() {
			web.After(time.Second, func() { web.FailUnit("old-boot.service") })
			web.Reboot()
		})
		if _, err := site.Connect(t.Context(), node); err == nil {
			t.Error("a login succeeded during the reboot")
		}
		time.Sleep(time.Minute)
		if _, err := site.Connect(t.Context(), node); err != nil {
			t.Errorf("a login after the reboot: %v", err)
		}
		if web.Running != NewSystem || len(web.FailedUnits) > 0 {
			t.Errorf("it runs %s, and %q have failed", web.Running, web.FailedUnits)
		}
	})
}

func TestUnknownScriptPanics(t *testing.T) {
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "made/up.sh") {
			t.Errorf("got the panic %q, want one that names the script", got)
		}
	}()
	_, _ = NewSite(t).Add("web").RunScript(t.Context(), shell.Label+"made/up.sh\n", io.Discard)
}
