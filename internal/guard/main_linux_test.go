package guard

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestMain(m *testing.M) { scripttest.Main(m, "../loginpath") }
