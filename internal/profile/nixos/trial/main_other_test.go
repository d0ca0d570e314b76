//go:build !linux

package trial

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
)

func TestMain(*testing.M) { tooltest.SkipHostScripts() }
