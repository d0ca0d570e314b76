package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestConfigurationsWithoutANode(t *testing.T) {
	t.Parallel()
	const note = "note: nixosConfigurations without a node of the same name: db\n"
	f := newFleetOnPaper(t, `{ `+twoConfigurations+` nodes.web = { }; other.web = { }; }`)
	for line, noted := range map[string]bool{"list": true, "check": true, "list --json": true, "list web": false, "list .#other": false} {
		if code, _, errs, _ := f.run(t, nil, line); code != 0 || strings.Contains(errs, note) != noted {
			t.Errorf("%s: exit code %d\n%s", line, code, errs)
		}
	}
}

// Whatever kind of map a run has failed on, the suggested retry takes that node again, with the same goal.
func TestRetryTakesTheFailedNode(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ `+twoConfigurations+`
		own = { web = node "web"; db = node "db"; };
		colmenaHive = { __schema = "v0.5"; metaConfig = { }; toplevel.web = system "web" { };
			deploymentConfig.web.targetHost = "web.invalid"; nodes.web.config = { deployment.targetHost = "web.invalid"; system.build.toplevel = system "web" { }; }; };
		deploy.nodes.web = { hostname = "web.invalid"; sshUser = "root"; profiles.system.path = throw "typo"; }; }`)
	for _, line := range []string{
		"apply .#own --exclude db", "switch .#own w*", "boot .#own w*", "apply push .#own w*", "apply .#own w* --no-report", "apply .#own w* --report /dev/null/x",
		"apply .#nixosConfigurations w*", "apply .#colmenaHive", "apply .#deploy",
	} {
		code, out, errs, _ := f.run(t, nil, line+" --json")
		retry := ""
		for text := range strings.Lines(out) {
			var r report.Record
			if json.Unmarshal([]byte(text), &r) == nil && r.Result != nil && len(r.Result.Commands) > 0 {
				retry = r.Result.Commands[len(r.Result.Commands)-1].Line
			}
		}
		if code != 1 || retry == "" {
			t.Errorf("%s: exit code %d, and the retry %q\n%s%s", line, code, retry, out, errs)
			continue
		}
		code, again, errs, _ := f.run(t, nil, strings.ReplaceAll(strings.TrimPrefix(retry, "deploy-ssh "), "'", ""))
		if code != 1 || takenBy(again) != takenBy(out) {
			t.Errorf("%s took %q, but %s took %q with exit code %d\n%s", line, takenBy(out), retry, takenBy(again), code, errs)
		}
	}
}
