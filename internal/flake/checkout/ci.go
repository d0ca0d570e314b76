package checkout

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// isCI reports whether a CI service has started us. Most of them set CI, but Azure Pipelines, TeamCity and older Jenkins don't.
func isCI(env func(string) string) bool {
	isSet := func(name string) bool { return !slices.Contains([]string{"", "0", "false"}, env(name)) }
	return slices.ContainsFunc([]string{"CI", "GITHUB_ACTIONS", "GITLAB_CI", "TF_BUILD", "TEAMCITY_VERSION", "JENKINS_HOME"}, isSet)
}

// jobLink is the web page of the job that has started us; empty if the service names none.
func jobLink(env func(string) string) string {
	if !isCI(env) {
		return ""
	}
	// Gitea and Forgejo set GitHub's variables too, but some of their releases address a run by another number.
	isGitHub := env("GITHUB_RUN_ID") != "" && env("GITEA_ACTIONS") == "" && env("FORGEJO_ACTIONS") == ""
	if isGitHub {
		return host.PlainLink(env("GITHUB_SERVER_URL") + "/" + env("GITHUB_REPOSITORY") + "/actions/runs/" + env("GITHUB_RUN_ID"))
	}
	// These belong to GitLab, Woodpecker, Buildkite, CircleCI, Drone and Jenkins.
	return host.PlainLink(cmp.Or(
		env("CI_JOB_URL"), env("CI_PIPELINE_URL"), env("BUILDKITE_BUILD_URL"), env("CIRCLE_BUILD_URL"), env("DRONE_BUILD_LINK"), env("BUILD_URL"),
	))
}
