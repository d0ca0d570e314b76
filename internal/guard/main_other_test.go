//go:build !linux

package guard

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestMain(*testing.M) { tooltest.SkipHostScripts() }
