package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// hiveCase is a command for a hive that is written with testdata/othertools/shapes.nix. Its output must match want exactly
// once, with all white space reduced to single spaces.
type hiveCase struct {
	name, hive, nodesVariable, args string
	code                            int
	want                            string
}

// testHives runs the cases with the real Nix. Every connection fails.
func testHives(t *testing.T, cases []hiveCase) {
	tooltest.Need(t, "ssh")
	store := nixtest.New(t)
	for _, tt := range cases {
		t.Run(tt.name, func(t *testing.T) {
			dir, err := os.MkdirTemp(store.Runner.Dir, "hive-")
			if err == nil {
				err = os.CopyFS(dir, os.DirFS("testdata/othertools"))
			}
			if err != nil {
				t.Fatal(err)
			}
			for name, text := range map[string]string{
				"flake.nix": `{ outputs = _: with import ./shapes.nix; { colmenaHive = ` + tt.hive + `; }; }`,
				"config":    "ProxyCommand false\n",
				"token":     "sesame\n",
			} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			var out bytes.Buffer
			env := append([]string{"DEPLOY_SSH_CONFIG=" + filepath.Join(dir, "config"), "DEPLOY_SSH_NODES=" + tt.nodesVariable}, store.Runner.Env...)
			code := Run(t.Context(), Process{Args: append(strings.Fields(tt.args), "--flake", ".#colmenaHive"), Env: env, Dir: dir, Stdout: &out, Stderr: &out})
			found := regexp.MustCompile(tt.want).FindAllString(strings.Join(strings.Fields(out.String()), " "), -1)
			if code != tt.code || len(found) != 1 {
				t.Errorf("exit code %d, want %d and %s once:\n%s", code, tt.code, tt.want, &out)
			}
		})
	}
}

func TestRemoteEvalBesideABrokenNode(t *testing.T) {
	t.Parallel()
	hive := func(deploy, db string) string {
		return `hive // { nodes = { app = node "app" { } [ ]; db = ` + db + `; mail = node "mail" { } [ ];
			web = node "web" { buildOnTarget = true; } [ { deploy-ssh.deploy = { ` + deploy + ` }; } ]; }; }`
	}
	const (
		remote  = `{"defaults":{"deploy":{"remoteEval":true}}}`
		builder = `{"defaults":{"deploy":{"remoteEval":true,"buildHost":"app"}}}`
		named   = `not sent .* node db does not evaluate: .*a typo.* --remote-eval=false`
	)
	broken, inMap := hive("", `throw "a typo"`), hive("remoteEval = true;", `node "db" { targetHost = abort "a typo"; } [ ]`)
	testHives(t, []hiveCase{
		{"a rollback tries the host", broken, remote, "rollback web", 1, `web.*unreachable`},
		{"also with a build host", broken, builder, "rollback web", 1, `web.*unreachable`},
		{"also with the setting in the hive", inMap, "", "rollback web", 1, `web.*unreachable`},
		{"a node that is built here", broken, remote, "check app", 0, `no problems`},
		{"a deploy names the broken node", broken, remote, "apply web", 2, named},
		{"so does check", inMap, "", "check web", 2, named},
		{"the suggested flag helps", inMap, remote, "check web --remote-eval=false", 0, `no problems`},
		{"sound neighbours", hive("", `node "db" { } [ ]`), remote, "check web", 0, `1 node checked`},
		{"a neighbour's key text", hive("remoteEval = true;", `node "db" { keys = keys { a.text = "a"; }; } [ ]`), "", "apply web", 2, `keys.a.text of node db`},
		{"a neighbour's key file", hive("", `node "db" { keys = keys { a.keyFile = ./token; }; } [ ]`), remote, "check web", 2, `token \(.* of node db\)`},
	})
}

func TestHivesOfLaterColmenas(t *testing.T) {
	t.Parallel()
	later := func(deployment string) string {
		return `let usual = (node "web" { } [ ]).config.deployment; in { __schema = "v9"; nodes = { web = 1; db = 1; };
			toplevel = { web = system "web"; db = system "db"; }; deploymentConfig = rec { web = ` + deployment + `; db = web // { targetHost = "db"; }; }; }`
	}
	same := later("usual")
	more := later(`usual // { stages = throw "read"; keys = keys { a = { text = "a"; reload = true; }; }; }`)
	keyless := later(`usual // { keys.a.text = "a"; }`)
	testHives(t, []hiveCase{
		{"only the schema is new", same, "", "check", 0, `schema \("v9"\)`},
		{"a rollback tries the host", same, "", "rollback web", 1, `schema \("v9"\).*unreachable`},
		{"no schema", `removeAttrs (` + same + `) [ "__schema" ]`, "", "list", 0, `root@web`},
		{"new settings", more, "", "check", 0, `v0.5; ignoring unknown settings of the hive: deployment.keys.\*.reload, deployment.stages `},
		{"new settings in the old schema", more + ` // { __schema = "v0.5"; }`, "", "check web", 0, `warning: ignoring unknown settings`},
		{"a setting that we don't need is gone", later(`removeAttrs usual [ "sshOptions" "targetPort" ]`), "", "check web", 0, `no problems`},
		{"the address is gone", later(`removeAttrs usual [ "targetHost" ] // { allowLocalDeployment = true; }`), "", "check", 2, `has no deployment.targetHost`},
		{"the port has another name", later(`removeAttrs usual [ "targetPort" ] // { port = 2222; }`), "", "check web", 2, `has no deployment.targetPort`},
		{"the address has another type", later(`usual // { targetHost = [ "a" ]; }`), "", "check web", 2, `web's deployment.targetHost has the type list instead of string`},
		{"the nodes have another type", same + ` // { nodes = [ ]; }`, "", "list", 2, `nodes has the type list instead of set`},
		{"the settings are gone", `removeAttrs (` + same + `) [ "deploymentConfig" ]`, "", "check web", 2, `settings for the node web`},
		{"the systems are gone", `removeAttrs (` + same + `) [ "toplevel" ]`, "", "check web", 2, `has no system for this node`},
		{"a key has another shape", keyless, "", "check web", 2, `it has no path, user, .* --no-secrets`},
		{"which a rollback doesn't need", keyless, "", "rollback web", 1, `web.*unreachable`},
	})
}
