//go:build !linux

package question

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
)

func TestMain(*testing.M) { tooltest.SkipHostScripts() }
