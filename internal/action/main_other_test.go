//go:build !linux

package action

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/tooltest"
)

func TestMain(*testing.M) { tooltest.SkipHostScripts() }
