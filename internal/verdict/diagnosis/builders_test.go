package diagnosis

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestMissingFeatureOfNewNix(t *testing.T) {
	const reason = "error: Cannot build 'a.drv'.\n  Reason: missing system features\n  Required features: {abacus, kvm}\n  Available features: {kvm}"
	if got := Builders(verdict.BuildFailed, reason); got != (cause.Cause{Kind: cause.MissingFeature, Subject: "abacus"}) {
		t.Errorf("got %+v", got)
	}
}

func TestWhichBuilderIsToBlame(t *testing.T) {
	const down = "cannot build on 'ssh://big': error: failed to start SSH connection\n"
	declines := func(name, needs string) string {
		return "Failed to find a machine for remote build!\nderivation: " + name + ".drv\nrequired (system, features): (" + needs + ")\n1 available machines:\n"
	}
	const (
		cannot    = "error: Cannot build '/nix/store/web.drv'.\n"
		noGPU     = cannot + "Reason: missing system features\nRequired features: {gpu, kvm}\nAvailable features: {kvm}"
		oldNoGPU  = "error: a 'x86_64-linux' with features {gpu} is required to build '/nix/store/web.drv', but I am a 'x86_64-linux' with features {kvm}"
		noARM     = cannot + "Reason: platform mismatch\nRequired system: 'aarch64-linux'\nCurrent system: 'x86_64-linux'"
		noJobs    = cannot + "Reason: local builds are disabled (max-jobs = 0)"
		oldNoJobs = "error: unable to start any build; remote machines may not have all required system features."
		ignored   = " the client-specified setting 'builders', because it is a restricted setting and you are not a trusted user\n"
	)
	needsGPU := declines("web", "x86_64-linux, [gpu, kvm]")
	builder := cause.Cause{Kind: cause.BuilderDown, Subject: "ssh://big"}
	feature := cause.Cause{Kind: cause.MissingFeature, Subject: "gpu"}
	for name, tt := range map[string]struct {
		failure, log string
		want         cause.Cause
	}{
		"it has the feature":              {noGPU, down + needsGPU, builder},
		"another node found it down":      {noGPU, down + declines("db", "x86_64-linux, [gpu]") + needsGPU, builder},
		"it has another platform":         {noGPU, down + declines("db", "riscv64-linux, [gpu]") + needsGPU, feature},
		"nothing says it has the feature": {noGPU, down + declines("db", "x86_64-linux, []") + needsGPU, feature},
		"nothing about our derivation":    {noGPU, down + declines("db", "riscv64-linux, [gpu]"), feature},
		"older Nix, with the feature":     {oldNoGPU, down + declines("web", "x86_64-linux, gpu"), builder},
		"older Nix, without the feature":  {oldNoGPU, down + declines("db", "x86_64-linux, kvm") + declines("web", "x86_64-linux, gpu"), feature},
		"it has the foreign platform":     {noARM, down + declines("db", "aarch64-linux, []"), builder},
		"it has a third platform":         {noARM, down + declines("db", "riscv64-linux, []") + declines("web", "aarch64-linux, []"), cause.Cause{Kind: cause.NoBuilder, Subject: "aarch64-linux"}},
		"no local jobs":                   {noJobs, down + declines("db", "x86_64-linux, []") + declines("web", "x86_64-linux, [kvm]"), builder},
		"no local jobs, another platform": {noJobs, down + declines("db", "riscv64-linux, []") + declines("web", "x86_64-linux, []"), cause.Cause{}},
		"older Nix without local jobs":    {oldNoJobs, down + declines("web", "x86_64-linux, "), builder},
		"the build itself has failed":     {cannot + "Reason: builder failed with exit code 1.", down + needsGPU, cause.Cause{}},
		"Nix ignores the builders":        {noARM, "warning: ignoring" + ignored, cause.Cause{Kind: cause.BuildersIgnored}},
		"Lix ignores the builders":        {noARM, "warning: Ignoring" + ignored, cause.Cause{Kind: cause.BuildersIgnored}},
	} {
		if got := Builders(verdict.BuildFailed, WithDownBuilders(tt.failure, tt.log+tt.failure)); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
