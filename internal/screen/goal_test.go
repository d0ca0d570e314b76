package screen

import (
	"bytes"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/google/go-cmp/cmp"
)

// Neither the announcement nor the last line claims more than the goal does.
func TestWordsOfGoals(t *testing.T) {
	const toplevel = "/nix/store/00000000000000000000000000000001-web"
	plain := report.Announce{Node: "web1", Index: 1, Total: 2, Host: "web1", User: "root", Toplevel: toplevel}
	combined, back, none := plain, plain, plain
	combined.Combined = true
	back.Rollback, back.Toplevel = true, ""
	none.Toplevel = ""
	for _, tt := range []struct {
		goal, plain, combined, back, none, end string
	}{
		{"build", "the build of web for root@web1", "the build of web, the combined system, for root@web1", "the build of an earlier generation for root@web1", "no system to build for root@web1", "built"},
		{"push", "pushing web to root@web1", "pushing web, the combined system, to root@web1", "pushing an earlier generation to root@web1", "no system to deploy to root@web1", "pushed"},
		{"dry-activate", "dry-activating web on root@web1", "dry-activating web, the combined system, on root@web1", "dry-activating an earlier generation on root@web1", "no system to deploy to root@web1", "dry-activated"},
		{"test", "activating web on root@web1", "activating web, the combined system, on root@web1", "activating an earlier generation on root@web1", "no system to deploy to root@web1", "succeeded"},
		{"boot", "making the boot entry of web on root@web1", "making the boot entry of web, the combined system, on root@web1", "making the boot entry of an earlier generation on root@web1", "no system to deploy to root@web1", "succeeded"},
		{"switch", "deploying web to root@web1", "deploying web, the combined system, to root@web1", "rolling back root@web1", "no system to deploy to root@web1", "succeeded"},
		// A stream without a goal.
		{"", "deploying web to root@web1", "deploying web, the combined system, to root@web1", "rolling back root@web1", "no system to deploy to root@web1", "succeeded"},
	} {
		t.Run(tt.goal, func(t *testing.T) {
			var out, errs bytes.Buffer
			text := &Text{Out: &out, Err: &errs, Verbose: true}
			for _, r := range []report.Record{
				{Run: &report.Run{Source: ".#nodes", Goal: tt.goal}},
				{Announce: &plain}, {Announce: &combined}, {Announce: &back}, {Announce: &none},
				{Result: &report.Result{Node: "web1", Verdict: verdict.Staged}},
				{Result: &report.Result{Node: "web2", Verdict: verdict.Refused}},
				{Summary: &report.Summary{Failed: []string{"web2"}}},
			} {
				if err := text.Handle(r); err != nil {
					t.Fatal(err)
				}
			}
			var want []string
			for _, what := range []string{tt.plain, tt.combined, tt.back, tt.none} {
				want = append(want, "deploy-ssh: [1/2] web1: "+what)
			}
			if diff := cmp.Diff(want, strings.Split(errs.String(), "\n")[1:5]); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
			if end := "\n1 of 2 nodes " + tt.end + ", in 0.0s; failed: web2\n"; !strings.HasSuffix(out.String(), end) {
				t.Errorf("the end is not %q:\n%s", end, out.String())
			}
		})
	}
}
