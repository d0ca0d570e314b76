package screen

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// goalWords describe a goal without claiming more than it does: only a switch leaves a host
// that both runs and boots the wanted system.
type goalWords struct {
	// doing is what happens to a system, and at the preposition before the host.
	doing, at string
	// done is true of successful nodes only. So it is not "activated" for a test: a node whose
	// units failed is that, too.
	done string
}

// succeeded is as true after a rollback as after a deploy.
const succeeded = "succeeded"

var goals = map[string]goalWords{
	report.GoalBuild:       {"the build of", "for", "built"}, // all systems are built before the first node's turn
	report.GoalPush:        {"pushing", "to", "pushed"},
	report.GoalDryActivate: {"dry-activating", "on", "dry-activated"},
	report.GoalTest:        {"activating", "on", succeeded},
	report.GoalBoot:        {"making the boot entry of", "on", succeeded},
	report.GoalSwitch:      {"deploying", "to", succeeded},
	report.GoalSecrets:     {"placing secrets", "on", succeeded},
}

// wordsOf returns the words of a goal. Records of older versions have no goal, which means a
// switch.
func wordsOf(goal string) goalWords { return cmp.Or(goals[goal], goals[report.GoalSwitch]) }

// Done describes successful nodes, such as "built" or "succeeded", to follow their number.
func Done(goal string) string { return wordsOf(goal).done }

// ElevatedBy says how a login user becomes root.
func ElevatedBy(elevate string) string {
	if elevate == "" {
		return ""
	}
	return " by " + elevate
}

// opening says what happens in a node's turn.
func opening(goal string, a report.Announce) string {
	words, to := wordsOf(goal), Login(a.User, a.Host)+ElevatedBy(a.Elevate)
	switch {
	case goal == report.GoalSecrets:
		return words.doing + " " + words.at + " " + to
	case a.Stays:
		return "leaving " + to + " as it is"
	case a.Rollback && (goal == report.GoalSwitch || goal == ""):
		return "rolling back " + to
	case a.Rollback:
		return fmt.Sprintf("%s an earlier generation %s %s", words.doing, words.at, to)
	case a.Toplevel == "" && len(a.Profiles) > 0:
		return fmt.Sprintf("%s %s %s %s", words.doing, strings.Join(a.Profiles, ", "), words.at, to)
	case a.Toplevel == "" && goal == report.GoalBuild:
		return "no system to build for " + to
	case a.Toplevel == "":
		return "no system to deploy to " + to
	case a.Combined:
		return fmt.Sprintf("%s %s, the combined system, %s %s", words.doing, report.SystemName(a.Toplevel), words.at, to)
	}
	return fmt.Sprintf("%s %s %s %s", words.doing, report.SystemName(a.Toplevel), words.at, to)
}
