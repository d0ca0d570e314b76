package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestPasswordIsNeverRepeated(t *testing.T) {
	for _, verb := range []string{"", "apply", "apply .#nodes", "apply --plan x", "status", "facts", "exec", "secrets", "check"} {
		for _, word := range []string{"hunter2", "hunter#2", "#hunter2", "hunter/2", "hunter:2", "hunter=2", "-phunter2", "--hunter2"} {
			args := append(strings.Fields(verb), "--ask-password", word, "--", "uptime")
			if code, out, errs := call(t, nil, args...); code != 2 || strings.Contains(out+errs, "hunter") || !strings.Contains(errs, "takes no value") {
				t.Errorf("%q: exit code %d\n%s%s", args, code, out, errs)
			}
		}
	}
	for _, line := range []string{"--ask-password apply", "--ask-password .#nodes", "apply --ask-password .", "apply --ask-password -p4", "apply --ask-password --on=web", "exec -- x --ask-password y"} {
		if _, _, errs := call(t, nil, strings.Fields(line)...); strings.Contains(errs, "takes no value") {
			t.Errorf("%s: %s", line, errs)
		}
	}
}

// Which nodes a command takes without a reference, with the real Nix and ssh. Each try to connect
// leaves a file and fails.
func TestWithoutReference(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh")
	store := nixtest.New(t)
	contacted, config := filepath.Join(store.Runner.Dir, "contacted"), filepath.Join(store.Runner.Dir, "config")
	if err := os.WriteFile(config, []byte("ProxyCommand touch "+contacted+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	with := func(nodes string) string {
		return store.Flake(t, `{ nixosConfigurations = { web.config.system.build.toplevel = system "web" { }; iso.config.system.build.toplevel = system "iso" { }; }; `+nodes+` }`)
	}
	mapped, unmapped := with(`nodes.web = { host = "10.0.0.2"; tags = [ "eu" ]; toplevel = system "web" { }; };`), with("")
	const choose = "or pass --all"
	for _, tt := range []struct {
		flake, args string
		code        int // 1 if the run begins: no host answers, and no system is one of NixOS
		want        string
	}{
		{mapped, "", 2, ".#nodes has 1 node:\n\n  web   root@10.0.0.2  @eu\n"},
		{mapped, "apply .#nodes", 1, "10.0.0.2"},
		{mapped, "apply --retry-failed", 1, "retrying web"},
		{mapped, "apply --goal build --json", 0, `"cache":"hit"`},
		{mapped, "exec -- true", 1, "10.0.0.2"},
		{unmapped, "", 2, ".#nixosConfigurations has 2 nodes"},
		{unmapped, "apply", 2, "--all means: iso, web"},
		{unmapped, ". --exclude iso", 2, choose},
		{unmapped, "rollback", 2, choose},
		{unmapped, "secrets", 2, choose},
		{unmapped, "exec -- true", 2, choose},
		{unmapped, "plan --dry-activate", 2, choose},
		{unmapped, "plan --out ../plan", 2, choose},
		{unmapped, "apply --goal build -v", 0, "using names as addresses"},
		{unmapped, "apply --goal build --json", 0, `"cache":"hit"`},
		{unmapped, "check web --no-eval-cache", 0, "root@web"},
		{unmapped, "apply --on web -v", 1, "using names as addresses"},
		{unmapped, "apply --retry-failed", 1, "retrying web"},
		{unmapped, "exec --all -- true", 1, "iso"},
		{unmapped, "__complete explain w", 0, "web\t"},
		{unmapped, "__complete apply --on i", 0, "iso\t"},
		{unmapped, "apply .#nodes --all", 2, "does not provide attribute"},
		{with(`nodes = throw "does not provide attribute 'nodes'";`), "apply --all", 2, "evaluating .#nodes: "},
		{with(`nodes = { }.nodes;`), "apply --all", 2, "attribute 'nodes' missing"},
		{with(`deploy.nodes.web.hostname = "10.0.0.9";`), "exec --on web -- true", 2, "hostname"},
		{with(`colmenaHive = throw "broken";`), "", 2, "evaluating .#colmenaHive: "},
		{with(`packages = { x86_64-linux.colmena = system "colmena" { }; aarch64-linux.colmena = system "colmena" { }; };`), "", 2, "has 2 nodes"},
		{mapped, ".#web", 2, "deploy-ssh apply '.#web'"},
		{with(`nodes = null;`), "apply --all", 2, "null"},
		{store.Flake(t, "{ }"), "apply", 2, "neither `nodes` nor `nixosConfigurations`"},
	} {
		var out, errs bytes.Buffer
		code := Run(t.Context(), Process{
			Args: strings.Fields(tt.args), Env: append([]string{"DEPLOY_SSH_CONFIG=" + config}, store.Runner.Env...),
			Dir: strings.TrimPrefix(tt.flake, "path:"), Stdout: &out, Stderr: &errs,
		})
		// An apply tries the host only while it isn't known yet that its system is none.
		tried, begins := os.Remove(contacted) == nil, tt.code == 1
		if code != tt.code || tried && !begins || !tried && begins && strings.HasPrefix(tt.args, "exec") || !strings.Contains(out.String()+errs.String(), tt.want) {
			t.Errorf("deploy-ssh %s: exit code %d, contacted %v; want %d and %q:\n%s%s", tt.args, code, tried, tt.code, tt.want, &out, &errs)
		}
	}
}
