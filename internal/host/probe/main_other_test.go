//go:build !linux

package probe

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
)

func TestMain(*testing.M) { tooltest.SkipHostScripts() }
