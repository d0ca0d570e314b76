//go:build !linux

package remote

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/tooltest"
)

func TestMain(*testing.M) { tooltest.SkipHostScripts() }
