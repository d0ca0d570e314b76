package probe

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

func TestDeployReadsTheWholeHistoryOnlyAfterTrouble(t *testing.T) {
	const deployed, failed = `boot {"system":"/a"}`, `kept {"system":"/b","purpose":"outcome","failed":{}}`
	const stranded = `kept {"system":"/a","purpose":"outcome","stranded":{}}`
	history := func(lines ...string) tree {
		return tree{"/nix/var/deploy-ssh-history": strings.Join(lines, "\n") + "\n"}
	}
	call := func(profile string) string {
		return "{\n" + script("lastchange.sh", shell.Vars{"toplevel": "/c", "current": "/a", "in_profile": profile}) + "\n} | sed -n '/^history/p'"
	}
	check(t, "say.sh", example{call: call("/a")}, []example{
		{name: "a healthy host", files: history(deployed)},
		{name: "another default", call: call("/b"), want: "history yes"},
		{name: "an unfinished activation", files: tree{baseline: "/a /b\n"}, want: "history yes"},
		{name: "a late failure", files: history(deployed, `kept {"system":"/a","watch":{"state":"failed"}}`), want: "history yes"},
		{name: "a failed deploy", files: history(deployed, failed), want: "history yes"},
		{name: "another tool has moved the profile", files: history(`boot {"system":"/b"}`), want: "history yes"},
		{name: "then a good one", files: history(failed, deployed)},
		{name: "a system that the host has left", files: history(deployed, `test {"system":"/b"}`, `test {"system":"/a"}`), want: "history yes"},
		{name: "a good deploy since", files: history(`test {"system":"/b"}`, `test {"system":"/a"}`, deployed)},
		{name: "or a good outcome", files: history(deployed, `test {"system":"/b"}`, `kept {"system":"/a","purpose":"outcome"}`)},
		{name: "a stranded service", files: history(stranded, deployed), want: "history yes"},
		{name: "that has recovered", files: history(stranded, deployed, `kept {"system":"/a","purpose":"outcome"}`)},
		{name: "or an unchanged one", files: history(failed, `kept {"system":"/a","purpose":"outcome"}`)},
	})
}

func TestTimeLeftOfTheRollbackTimer(t *testing.T) {
	const folder = "/run/deploy-ssh/x/"
	check(t, "say.sh", example{call: script("asktimer.sh", nil), files: tree{folder + "back.sh": shell.Assign(shell.Vars{"confirm": 120})}}, []example{
		{name: "during the switch", want: "timer-left 120"},
		{name: "after it", files: tree{folder + "test.result": ""}, want: "timer-left 90", prepare: func(h *machine) {
			h.StandIn("stat", "echo 1000")
			h.StandIn("date", "echo 1030")
		}},
		{name: "confirmed", files: tree{folder + "decided": "-> confirmed"}},
	})
}
