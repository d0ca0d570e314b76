package advice

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestNoBuilderOffersThreeWays(t *testing.T) {
	next := byCause[cause.NoBuilder].next
	for _, way := range []string{"--build-on-target", "--build-host", "builders in nix.conf"} {
		if !strings.Contains(next, way) {
			t.Errorf("%q lacks %s", next, way)
		}
	}
}
