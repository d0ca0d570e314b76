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
