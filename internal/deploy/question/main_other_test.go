//go:build !linux

package question

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestMain(*testing.M) { tooltest.SkipHostScripts() }
