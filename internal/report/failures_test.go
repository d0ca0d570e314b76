package report

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestGroupByVerdict(t *testing.T) {
	of := func(node string, v verdict.Verdict) Result { return Result{Node: node, Verdict: v} }
	for _, tt := range []struct {
		name    string
		results []Result
		want    []Group
	}{
		{"nothing", nil, nil},
		{"all good", []Result{of("a", verdict.Switched), of("b", verdict.Unchanged)}, nil},
		{"mixed", []Result{
			of("a", verdict.LoginRefused), of("b", verdict.Unreachable), of("c", verdict.Switched),
			of("d", verdict.Unreachable), of("e", verdict.LoginRefused), of("f", verdict.NotStarted),
		}, []Group{
			{verdict.LoginRefused, []string{"a", "e"}}, {verdict.Unreachable, []string{"b", "d"}}, {verdict.NotStarted, []string{"f"}},
		}},
	} {
		if diff := cmp.Diff(tt.want, GroupByVerdict(tt.results)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

// An error in a file that all nodes share is shown once while they end, and once below the table.
func TestOneErrorOfManyNodes(t *testing.T) {
	const reason = "error: undefined variable 'x'\n       at /etc/nixos/shared.nix:3:5"
	var out, errs strings.Builder
	text := Text{Out: &out, Err: &errs}
	for _, node := range []string{"a", "b", "c"} {
		if err := text.Handle(Record{Result: &Result{Node: node, Verdict: verdict.EvalFailed, Reason: reason}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := text.Handle(Record{Summary: &Summary{}}); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(errs.String(), "shared.nix"); n != 0 || !strings.Contains(errs.String(), "\nc: eval-failed: error: undefined variable 'x'\n") {
		t.Errorf("said %d times:\n%s", n, errs.String())
	}
	if n := strings.Count(out.String(), "shared.nix"); n != 1 || !strings.Contains(out.String(), "\na, b, c  eval-failed ") {
		t.Errorf("explained %d times:\n%s", n, out.String())
	}
}
