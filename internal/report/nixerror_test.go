package report

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/screen/screentest"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestCauses(t *testing.T) {
	for _, tt := range []struct {
		verdict verdict.Verdict
		reason  string
		want    []string
	}{
		{verdict.EvalFailed, screentest.TracedError, []string{"error: attribute 'htopp' missing\nat /src/shared.nix:1:6:\n     1| pkgs.htopp"}},
		{verdict.EvalFailed, "error: no\n\n       … while evaluating 'a'", []string{"error: no"}},
		{verdict.EvalFailed, "error:\n       … while a\n\n       error:\n       Failed assertions:\n       - b", []string{"error: Failed assertions:\n- b"}},
		{verdict.EvalFailed, "error: mine\n       error: too", []string{"error: mine\nerror: too"}},
		{verdict.BuildFailed, screentest.BuildError, []string{"error: builder for '/s/app.drv' failed with exit code 1;\nlast 1 log lines:\n> error: no compiler"}},
		{verdict.BuildFailed, "building x: error: a\nerror: b\nerror: Cannot build 'x'.\n       Reason: 2 dependencies failed.", []string{"error: a", "error: b"}},
		{verdict.BuildFailed, "error: 1 dependencies of derivation 'x' failed", []string{"error: 1 dependencies of derivation 'x' failed"}},
		{verdict.BuildFailed, "error: Cannot build 'x'.\n       Reason: builder failed with exit code 1.\n       > a", []string{"error: builder failed with exit code 1; cannot build 'x'\n> a"}},
		{verdict.BuildFailed, "on big: error: Cannot build 'x'.\n       Reason: platform mismatch", []string{"on big: error: platform mismatch; cannot build 'x'"}},
		{verdict.EvalFailed, "error: Cannot build 'x'.\n       Reason: 1 dependency failed.", []string{"error: 1 dependency failed; cannot build 'x'"}},
		{verdict.BuildFailed, "error: a\n> Cannot build 'x'.\n> Reason: sesame", []string{"error: a\n> Cannot build 'x'.\n> Reason: sesame"}},
		{verdict.CopyFailed, screentest.BuildError, []string{screentest.BuildError}},
	} {
		if got := Causes(tt.verdict, tt.reason); !slices.Equal(got, tt.want) {
			t.Errorf("%q: %q, want %q", tt.reason, got, tt.want)
		}
	}
}

// No failure is left without a cause.
func FuzzCauses(f *testing.F) {
	f.Add(screentest.TracedError)
	f.Add(screentest.BuildError)
	f.Fuzz(func(t *testing.T, reason string) {
		for _, v := range []verdict.Verdict{verdict.EvalFailed, verdict.BuildFailed} {
			if got := Causes(v, reason); len(got) == 0 || reason != "" && slices.Contains(got, "") {
				t.Errorf("%q: %q", reason, got)
			}
		}
	})
}
