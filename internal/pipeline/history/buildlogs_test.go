package history

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

func TestLogsOfBuildsElsewhere(t *testing.T) {
	for _, tt := range []struct {
		name, node, machine, reason string
		isKept                      bool
	}{
		{name: "the node's host", node: "web", reason: "/s/a.drv", isKept: true},
		{name: "a build host", machine: "big", reason: "/s/a.drv", isKept: true},
		{name: "a build for another node", machine: "big", reason: "/s/b.drv"},
		{name: "another node's host", node: "db", reason: "/s/a.drv"},
		{name: "this machine", reason: "/s/a.drv"},
	} {
		w := NewWriter(t.TempDir(), Head{Verb: "apply", Time: time.Now()})
		p := report.BuildProgress(building.Status{Machine: tt.machine, Failure: &building.Failure{Derivation: "/s/a.drv", Log: "no zlib\nleaving"}}, time.Now())
		p.Node = tt.node
		for _, r := range []report.Record{{Progress: &p}, {Announce: &report.Announce{Node: "web"}}} {
			if err := w.Handle(r); err != nil {
				t.Fatal(err)
			}
		}
		w.AddBuildLogs(report.Result{Node: "web", Reason: message.Of("error: builder for '" + tt.reason + "' failed")})
		text, _ := os.ReadFile(w.EndLog("web"))
		if strings.Contains(string(text), "build | no zlib\n") != tt.isKept {
			t.Errorf("%s: the log has %q", tt.name, text)
		}
		w.Close()
	}
}
