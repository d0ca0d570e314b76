package report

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
