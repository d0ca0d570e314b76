package settings

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestRolloutThatContradictsItself(t *testing.T) {
	_, err := Complete(nodemap.Map{Ref: ".#nodes", Rollout: nodemap.Rollout{Parallel: 4, Batch: 2}}, Environment{})
	if err == nil || !strings.HasPrefix(err.Error(), ".#nodes rollout: ") || !strings.Contains(err.Error(), "a batch of 2") {
		t.Errorf("Complete: %v", err)
	}
}
