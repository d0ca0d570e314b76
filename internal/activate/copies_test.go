package activate

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

const (
	currentCopy  = "/run/deploy-ssh-modules/current/program"
	outdatedCopy = "/run/deploy-ssh-modules/outdated/program"
)

var copyPrograms = files{currentCopy: `[ "$1" = claim_copy ]`, outdatedCopy: "echo shop has run >&2; exit 1"}

func TestARunStartsOnlyOnCurrentCopies(t *testing.T) {
	copies := func(modules ...string) func(*Run) { return func(r *Run) { r.Copies = modules } }
	unstarted := files{ourDir + "test.sh": absent}
	runCases(t, starting(false), []scriptCase{
		{name: "all are current", run: copies("current"), before: copyPrograms, actions: lines{"start test.sh"}, omits: lines{"copy-outdated"}},
		{name: "a service has run", run: copies("outdated", "current"), before: copyPrograms, after: unstarted,
			says: lines{"not-scheduled shop has run\ncopy-outdated yes"}, contains: files{ourDir + "test.refused": "copy-outdated yes"}},
		{name: "the stop has ended", run: copies("current", "gone"), before: copyPrograms, after: unstarted,
			says: lines{"started the stopped services again\ncopy-outdated yes"}},
	})
}

func TestClaimBeforeAReboot(t *testing.T) {
	for module, isCurrent := range map[string]bool{"current": true, "outdated": false, "gone": false} {
		scripttest.Each(t, module, func(t *testing.T, h *scripttest.Host) {
			h.Put(copyPrograms)
			if got := h.Run(claimScript([]string{module})); (got.Status == 0) != isCurrent {
				t.Errorf("got %+v", got)
			}
		})
	}
}
