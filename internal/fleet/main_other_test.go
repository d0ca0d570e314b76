//go:build !linux

package fleet

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
)

func TestMain(*testing.M) { tooltest.SkipHostScripts() }
