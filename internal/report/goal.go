package report

import (
	"fmt"
	"strings"
)

// The values of [Run.Goal].
const (
	GoalBuild       = "build"
	GoalPush        = "push"
	GoalDryActivate = "dry-activate"
	GoalTest        = "test"
	GoalBoot        = "boot"
	GoalSwitch      = "switch"
	GoalSecrets     = "secrets"
)

// ChangesHosts reports whether a run with this goal can change more of a host than its store.
func ChangesHosts(goal string) bool {
	return goal != GoalBuild && goal != GoalPush && goal != GoalDryActivate
}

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
	GoalBuild:       {"the build of", "for", "built"}, // all systems are built before the first node's turn
	GoalPush:        {"pushing", "to", "pushed"},
	GoalDryActivate: {"dry-activating", "on", "dry-activated"},
	GoalTest:        {"activating", "on", succeeded},
	GoalBoot:        {"making the boot entry of", "on", succeeded},
	GoalSwitch:      {"deploying", "to", succeeded},
	GoalSecrets:     {"placing secrets", "on", succeeded},
}

// wordsOf returns the words of a goal. Records of older versions have no goal, which means a
// switch.
func wordsOf(goal string) goalWords {
	if words, ok := goals[goal]; ok {
		return words
	}
	return goals[GoalSwitch]
}

// Done describes successful nodes, such as "built" or "succeeded", to follow their number.
func Done(goal string) string { return wordsOf(goal).done }

// by says how a login user becomes root.
func by(elevate string) string {
	if elevate == "" {
		return ""
	}
	return " by " + elevate
}

// opening says what happens in a node's turn.
func opening(goal string, a Announce) string {
	words, to := wordsOf(goal), login(a.User, a.Host)+by(a.Elevate)
	switch {
	case goal == GoalSecrets:
		return words.doing + " " + words.at + " " + to
	case a.Rollback && (goal == GoalSwitch || goal == ""):
		return "rolling back " + to
	case a.Rollback:
		return fmt.Sprintf("%s an earlier generation %s %s", words.doing, words.at, to)
	case a.Toplevel == "" && len(a.Profiles) > 0:
		return fmt.Sprintf("%s %s %s %s", words.doing, strings.Join(a.Profiles, ", "), words.at, to)
	case a.Toplevel == "" && goal == GoalBuild:
		return "no system to build for " + to
	case a.Toplevel == "":
		return "no system to deploy to " + to
	case a.Combined:
		return fmt.Sprintf("%s %s, the combined system, %s %s", words.doing, systemName(a.Toplevel), words.at, to)
	}
	return fmt.Sprintf("%s %s %s %s", words.doing, systemName(a.Toplevel), words.at, to)
}
