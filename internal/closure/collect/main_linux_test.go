package collect

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/scripttest"
)

func TestMain(m *testing.M) { scripttest.Main(m) }
