package checkout

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

func TestTheJobOfCI(t *testing.T) {
	const github = "GITHUB_ACTIONS=true GITHUB_SERVER_URL=https://github.com GITHUB_REPOSITORY=acme/fleet GITHUB_RUN_ID=77"
	for _, tt := range []struct {
		variables string
		isCI      bool
		link      string
	}{
		{"USER=ann", false, ""},
		{"CI=false BUILD_URL=https://ci.example.org/1", false, ""},
		{"CI=true", true, ""},
		{github, true, "https://github.com/acme/fleet/actions/runs/77"},
		{github + " FORGEJO_ACTIONS=true", true, ""},
		{"GITLAB_CI=true CI_PIPELINE_URL=https://gitlab.com/a/b/-/pipelines/4 CI_JOB_URL=https://gitlab.com/a/b/-/jobs/5", true, "https://gitlab.com/a/b/-/jobs/5"},
		{"JENKINS_HOME=/j BUILD_URL=http://ci:8080/job/deploy/3/", true, "http://ci:8080/job/deploy/3/"},
		{"CI=1 BUILD_URL=https://ann:secret@ci/3", true, ""},
		{"CI=1 BUILD_URL=https://ci/3?token=secret", true, ""},
		{"CI=1 BUILD_URL=javascript:alert(1)", true, ""},
		{"CI=1 BUILD_URL=https://ci/" + strings.Repeat("a", 200), true, ""},
	} {
		d := (&Checkout{Local: child.Local{Env: strings.Fields(tt.variables)}}).Deployer(t.Context())
		if d.CI != tt.isCI || d.Link != tt.link {
			t.Errorf("%s: got %+v", tt.variables, d)
		}
	}
}
