package cli

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestHistoryTellsRollbacksApart(t *testing.T) {
	var plain screen.Colours
	for _, tt := range []struct {
		verb    string
		verdict verdict.Verdict
		want    string
	}{
		{"apply", verdict.Switched, "switched"},
		{"apply", verdict.RolledBack, "rolled back by the host"},
		{"apply", verdict.WentBack, "rolled back after a failure"},
		{"rollback", verdict.Switched, "rolled back"},
		{"rollback", verdict.Updated, "rolled back"},
		{"rollback", verdict.RolledBack, "rollback failed"},
		{"rollback", verdict.WentBack, "rollback failed"},
	} {
		run := listed{Verb: tt.verb, Goal: "switch", Nodes: []listedResult{{"web", tt.verdict}}}
		if got := run.entry(plain, 80); !strings.HasSuffix(got, "  "+tt.want+": web\n") {
			t.Errorf("%s with the verdict %s: expected %q, got:\n%s", tt.verb, tt.verdict, tt.want, got)
		}
	}
}
