package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Goal is how far a deploy goes. The empty goal is [GoalSwitch].
type Goal string

const (
	// GoalBuild builds the systems and contacts no host.
	GoalBuild Goal = report.GoalBuild
	// GoalPush copies the closures.
	GoalPush Goal = report.GoalPush
	// GoalDryActivate reports what an activation would do.
	GoalDryActivate Goal = report.GoalDryActivate
	// GoalTest activates without a boot entry, so a reboot returns to the old system.
	GoalTest Goal = report.GoalTest
	// GoalBoot makes the boot entry without an activation.
	GoalBoot Goal = report.GoalBoot
	// GoalSwitch activates and makes the boot entry.
	GoalSwitch Goal = report.GoalSwitch

	// GoalSecrets places the secrets of nodes and leaves their systems alone. It is a verb, and no value of --goal.
	GoalSecrets Goal = report.GoalSecrets
	// GoalVisit only enters the host, as status, facts and exec do.
	GoalVisit Goal = "visit"
)

// Goals are all goals, from the least to the most.
func Goals() []Goal {
	return []Goal{GoalBuild, GoalPush, GoalDryActivate, GoalTest, GoalBoot, GoalSwitch}
}

// Set implements pflag.Value.
func (g *Goal) Set(text string) error {
	if !slices.Contains(Goals(), Goal(text)) {
		names := lists.Map(Goals(), func(goal Goal) string { return string(goal) })
		return fmt.Errorf("write one of %s", strings.Join(names, ", "))
	}
	*g = Goal(text)
	return nil
}

// String implements pflag.Value.
func (g *Goal) String() string { return string(*g) }

// Type implements pflag.Value.
func (g *Goal) Type() string { return "GOAL" }

// Activates and Boots say which of the two changes a goal makes.
func (g Goal) Activates() bool { return g == GoalTest || g == GoalSwitch }
func (g Goal) Boots() bool     { return g == GoalBoot || g == GoalSwitch }

// ChangesHosts reports whether a run with this goal can change more of a host than its store.
func (g Goal) ChangesHosts() bool { return report.ChangesHosts(string(g)) }

// Covers reports whether a successful run with this goal does all that one with the other goal
// would.
func (g Goal) Covers(other Goal) bool {
	g, other = cmp.Or(g, GoalSwitch), cmp.Or(other, GoalSwitch)
	return (g.Activates() || !other.Activates()) && (g.Boots() || !other.Boots())
}
