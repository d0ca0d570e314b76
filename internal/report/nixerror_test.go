package report

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// traced is an error of Nix 2.26 in a file that the node NODE shares with others.
const traced = `error:
       … while evaluating derivation 'nixos-system-NODE'

       … while evaluating definitions from '/src/NODE.nix':

       (stack trace truncated; use '--show-trace' to show the full, detailed trace)

       error: attribute 'htopp' missing
       at /src/shared.nix:1:6:
            1| pkgs.htopp`

const unbuilt = `building /s/NODE.drv!out: error: builder for '/s/app.drv' failed with exit code 1;
       last 1 log lines:
       > error: no compiler
error: 1 dependencies of derivation '/s/NODE.drv' failed to build`

func TestCauses(t *testing.T) {
	for _, tt := range []struct {
		verdict verdict.Verdict
		reason  string
		want    []string
	}{
		{verdict.EvalFailed, traced, []string{"error: attribute 'htopp' missing\nat /src/shared.nix:1:6:\n     1| pkgs.htopp"}},
		{verdict.EvalFailed, "error: no\n\n       … while evaluating 'a'", []string{"error: no"}},
		{verdict.EvalFailed, "error:\n       … while a\n\n       error:\n       Failed assertions:\n       - b", []string{"error: Failed assertions:\n- b"}},
		{verdict.EvalFailed, "error: mine\n       error: too", []string{"error: mine\nerror: too"}},
		{verdict.BuildFailed, unbuilt, []string{"error: builder for '/s/app.drv' failed with exit code 1;\nlast 1 log lines:\n> error: no compiler"}},
		{verdict.BuildFailed, "building x: error: a\nerror: b\nerror: Cannot build 'x'.\n       Reason: 2 dependencies failed.", []string{"error: a", "error: b"}},
		{verdict.BuildFailed, "error: 1 dependencies of derivation 'x' failed", []string{"error: 1 dependencies of derivation 'x' failed"}},
		{verdict.CopyFailed, unbuilt, []string{unbuilt}},
	} {
		if got := Causes(tt.verdict, tt.reason); !slices.Equal(got, tt.want) {
			t.Errorf("%q: %q, want %q", tt.reason, got, tt.want)
		}
	}
}

// No failure is left without a cause.
func FuzzCauses(f *testing.F) {
	f.Add(traced)
	f.Add(unbuilt)
	f.Fuzz(func(t *testing.T, reason string) {
		for _, v := range []verdict.Verdict{verdict.EvalFailed, verdict.BuildFailed} {
			if got := Causes(v, reason); len(got) == 0 || reason != "" && slices.Contains(got, "") {
				t.Errorf("%q: %q", reason, got)
			}
		}
	})
}
