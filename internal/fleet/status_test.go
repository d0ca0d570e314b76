package fleet

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// A status compares what each module wants. It reads files only if they differ, in one exchange more.
func TestStatusByModule(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	put := func(module, path string) nodemap.Step {
		return nodemap.Step{Name: module + ": " + path, Module: module, Put: &nodemap.Put{Path: path, Text: nodemap.Plain("new\n")}}
	}
	node := nodemap.Node{
		Name: "n", Toplevel: storepath.MustParse(toplevel), Modules: []nodemap.Module{{Name: "web"}, {Name: "db"}},
		After: append(hosttest.ParseSteps("answers?"), put("db", "/db"), put("web", "/a"), put("web", "/b")),
	}
	for _, tt := range []struct{ holds, want, did string }{
		{"answers /db /a /b", "web: same same, db: same, : same", "n ask answers,/db,/a,/b"},
		{"answers /db", "web: differs differs, db: same, : same", "n ask answers,/db,/a,/b, n read /a,/b"},
		{"/db /a /b", "web: same same, db: same, : unread", "n ask answers,/db,/a,/b"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			m := s.Add("n")
			m.Running, m.SystemProfile, m.BootEntry, m.Valid[toplevel] = toplevel, toplevel, toplevel, true
			m.Checks = map[string]bool{}
			for name := range strings.FieldsSeq(tt.holds) {
				m.Checks[name] = true
			}
			status := s.status(t.Context(), s.fleet(func(report.Record) {}), []nodemap.Node{node})[0]
			var got []string
			for _, part := range status.Beside {
				text := part.Module + ":"
				for _, item := range part.Items {
					text += " " + string(item.State)
					if want := "--- " + item.File + " on n\n+++ " + item.File + " in the flake\n@@ -1 +1 @@\n-old\n+new\n"; item.State == drift.Differs && item.Diff != want {
						t.Errorf("%s: the diff is %q", item.File, item.Diff)
					}
				}
				got = append(got, text)
			}
			if text := strings.Join(got, ", "); text != tt.want || s.NotableCalls() != tt.did {
				t.Errorf("%s after %s\nwant %s after %s", text, s.NotableCalls(), tt.want, tt.did)
			}
			if differ := len(drift.Differing(status.Beside)); len(status.Drift) != differ {
				t.Errorf("%d items differ, and the drift is %q", differ, status.Drift)
			}
		})
	}
}
