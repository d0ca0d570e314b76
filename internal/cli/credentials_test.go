package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// Each map lacks one credential. A command stops before any contact exactly if it needs that one.
func TestACommandNeedsOnlyWhatItUses(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := newFleetOnPaper(t, `{
		key.web = node "web" // { ssh.key = "`+t.TempDir()+`/key"; optional = true; };
		secret.web = node "web" // { secrets.token.file = "/nonexistent/secret"; };
		password.web = node "web" // { ssh.user = "ann"; elevate = "sudo"; };
	}`)
	f.env = append(f.env, "DEPLOY_SSH_PASSWORD_COMMAND=cat /nonexistent/password")
	covered := map[string]bool{"history": true, "report": true, "schema": true, "version": true, "completion": true} // these read no map
	for line, needs := range map[string]string{
		"apply MAP": "key secret password", "switch MAP": "key secret password", "boot MAP --reboot": "key secret password",
		"plan MAP": "key secret password", "secrets MAP": "key secret password",
		"apply push MAP": "key password", "boot MAP": "key password", "rollback MAP": "key password", "gc MAP": "key password",
		"status MAP": "key password", "status MAP --no-eval": "key password", "diff MAP --to 2": "key password",
		"freeze MAP": "key password", "generations MAP": "key password", "logs MAP": "key password", "facts MAP": "key password", "exec MAP --root -- true": "key password",
		"exec MAP -- true": "key", "ssh MAP -- true": "key",
		"build MAP": "", "check MAP": "", "explain MAP": "", "list MAP": "", "hostkeys MAP": "",
	} {
		covered[strings.Fields(line)[0]] = true
		for _, missing := range []string{"key", "secret", "password"} {
			code, _, errs, contacted := f.run(t, nil, strings.Replace(line, "MAP", ".#"+missing+" web", 1))
			ok := code != 2
			if strings.Contains(needs, missing) {
				ok = code == 2 && !contacted && strings.Contains(errs, missing) && strings.Contains(errs, "can't be read")
			}
			if !ok {
				t.Errorf("%s needs %q; without the %s: exit code %d, contacted: %v\n%s", line, needs, missing, code, contacted, errs)
			}
		}
	}
	for _, v := range verbs() {
		if !covered[v.name] {
			t.Errorf("the table lacks the verb %s", v.name)
		}
	}
}

func TestMissingKeyFile(t *testing.T) {
	t.Parallel()
	empty := filepath.Join(t.TempDir(), "empty")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	f := newFleetOnPaper(t, `{ nodes = {
		defaults.ssh.key = "/nonexistent/shared";
		web = node "web" // { optional = true; ssh.options = [ "IdentityFile=/nonexistent/other" ]; };
		db = node "db" // { ssh.key = "`+empty+`"; };
	}; }`)
	f.says(t, "build", 0)
	f.says(t, "check web --build-host web", 0, "note: .*/nonexistent/shared", "note: .*/nonexistent/other")
	f.says(t, "check db", 2, "it is empty", `\{"nodes":\{"db":\{"key":"FILE"`)
	f.says(t, "DEPLOY_SSH_KEY=/ci/key apply web", 2, `export DEPLOY_SSH_NODES='\{"defaults":\{"key":"/ci/key"`)
	f.says(t, "DEPLOY_SSH_NODES={} apply web", 2, "add this to DEPLOY_SSH_NODES")
	f.says(t, "build db --build-host web", 2, "/nonexistent/shared", "--build-host localhost")
}
