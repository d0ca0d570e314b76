package cli

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestWithoutAVerbOnlyNodesWithAnEntryAreDeployed(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := fleetWithOtherMap(t, "colmenaHive", `nodes.web = { };`)
	for line, want := range map[string]string{". --on web": "switch web", ". --all": "", ". --on db": "", "apply --all": "switch db,web"} {
		code, out, errs, contacted := f.run(t, nil, line+" --json")
		if got := takenBy(out); got != want || want == "" && (code != 2 || contacted) {
			t.Errorf("%s: took %q with exit code %d, want %q\n%s", line, got, code, want, errs)
		}
	}
}
