package cli

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// lacks runs a command that succeeds, and checks that its output has none of some strings.
func (f fleetOnPaper) lacks(t *testing.T, line string, unwanted ...string) {
	t.Helper()
	code, stdout, stderr, _ := f.run(t, nil, line)
	for _, text := range unwanted {
		if code != 0 || strings.Contains(stdout+stderr, text) {
			t.Errorf("%s: exit code %d; want 0, and no %q\n%s%s", line, code, text, stdout, stderr)
		}
	}
}

func TestEntryExtendsAnotherToolsNode(t *testing.T) {
	tooltest.Slow(t)
	for output, ref := range map[string]string{"colmenaHive": "", "deploy": ".#nodes", "clan": ".#clan"} {
		t.Run(output, func(t *testing.T) {
			t.Parallel()
			f := fleetWithOtherMap(t, output, `nodes = { defaults.deploy.keepDays = 3; web = { tags = [ "new" ]; optional = true;
				secrets.ours.command = [ "echo" "b" ]; deploy.confirmTimeout = "5m"; after = [ { name = "answers"; check.port = 80; } ]; }; };`)
			for range 2 { // the second time from the cache
				f.says(t, "explain "+ref+" @new", 0, `web.invalid port 22 as ann`, `settleTime +7s +\S*deploy-ssh`, `secret theirs`, `answers`,
					`confirmTimeout +5m0s +\.#nodes nodes.web.deploy`, `keepDays +3 +\.#nodes defaults`, `from +\.#nodes nodes.web.secrets`, `optional +true +\.#nodes nodes.web`)
			}
			f.says(t, "explain "+ref+" db", 0, `db.invalid port 22 as ann`, `keepDays +3`)
			f.says(t, "list .#"+output, 0, `ann@db.invalid`, `ann@web.invalid`)
			if output == "clan" {
				f.says(t, "check", 0, `root@web`, `pass \.#clan`)
				return
			}
			for _, selection := range []string{"--all", "--on *"} {
				code, out, errs, _ := f.run(t, nil, "build --json "+ref+" "+selection)
				if got := takenBy(out); got != "build db,web" {
					t.Errorf("%q: took %q with exit code %d, want both\n%s", selection, got, code, errs)
				}
			}
			for _, bare := range []string{"apply", "apply .#nodes", "apply .#" + output, "rollback"} {
				f.says(t, bare, 2, `name different hosts`, `--all means: db, web\n`)
			}
			f.says(t, ".#nodes", 2, `has 2 nodes`, `No host was contacted`)
			f.says(t, "list --json web", 0, `"host": ?"web.invalid"`, `"user": ?"ann"`, `"port": ?null`)
			f.says(t, ".#nodes --goal build --on web", 0, `1 node built`)
		})
	}
}

// layeredHive has a node with a setting of each kind, and others that it can refer to.
const layeredHive = `colmenaHive = let of = name: deployment: ours: { options.passthru.definitions = [ { deploy-ssh = ours; } ];
	config = { system.build.toplevel = system name { }; deployment = { targetHost = "${name}.invalid"; targetUser = "ann"; } // deployment; }; };
	in { __schema = "v0.5"; nodes = { big = of "big" { tags = [ "strong" ]; } { };
		web = of "web" { targetPort = 2200; sshOptions = [ "-J" "gate.invalid" ]; tags = [ "old" ];
			keys.token = { keyCommand = [ "cat" "/token" ]; path = "/run/keys/token"; user = "root"; group = "root"; permissions = "0600"; uploadAt = "pre-activation"; }; }
			{ manual = true; expect.hostName = "www"; deploy.settleTime = "7s"; after = [ { name = "first"; check.port = 1; } { name = "second"; check.port = 2; } ]; }; }; };`

func TestEntryCombinesWithTheOtherToolsSettings(t *testing.T) {
	tooltest.Slow(t)
	for _, tt := range []struct {
		name, entry, line string
		want              []string
	}{
		{"options keep the port and the jump host", `ssh.options = [ "AddressFamily=inet" ];`, "explain web",
			[]string{`port 2200 as ann`, `gate.invalid`, `AddressFamily=inet`, `nodes.web.ssh\+deployment.sshOptions`}},
		{"a port wins", `ssh.port = 22;`, "explain web", []string{`port 22 as ann`, `gate.invalid`}},
		{"a host keeps the login", `host = "own.invalid";`, "explain web", []string{`own.invalid port 2200 as ann`, `gate.invalid`, `nodes.web.host`}},
		{"list has the port", `ssh.user = "ops";`, "list --json web", []string{`"user": ?"ops"`, `"port": ?2200`}},
		{"a profile comes beside the system", `profiles.app = system "app" { }; profilesOrder = [ "app" "system" ];`, "build web --json", []string{`-app"`, `-web"`}},
		{"a key needs no source", `secrets.token.restartUnits = [ "app.service" ];`, "explain web", []string{`/run/keys/token`, `app.service`, `cat …`}},
		{"nor if its node isn't read", `secrets.token.restartUnits = [ "app.service" ];`, "explain big", []string{`big.invalid`}},
		{"any other secret does", `secrets.other.owner = "app";`, "check web", []string{`nodes.web.secrets.other: the source is empty`}},
		{"a pin can't be empty", `ssh.hostKey = "";`, "check big", []string{`\.#nodes nodes.web.ssh.hostKey: it is empty`}},
		{"a setting wins over passthru", `deploy.settleTime = "9s";`, "explain web", []string{`settleTime +9s +\.#nodes nodes.web.deploy`}},
		{"false wins over true", `manual = false;`, "build --all", []string{`2 nodes built`}},
		{"tags add up", `tags = [ "new" ];`, "list", []string{`@old  @new`}},
		{"a step replaces its namesake", `after = [ { name = "second"; check.port = 22; } { name = "third"; check.port = 3; } ];`, "explain web",
			[]string{`(?s)third.*first.*second.*\.#nodes nodes.web.after\[0\]`}},
		{"a dependency has its tags", `dependsOn = [ "@strong" ];`, "explain web", []string{`dependsOn +.?big.? +\.#nodes nodes.web`}},
		{"a mistake is placed in the entry", `after = [ { name = "idle"; } ];`, "check web", []string{`\.#nodes nodes.web.after\[0\]: it does nothing`}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			code := 0
			if strings.HasPrefix(tt.line, "check") {
				code = 2
			}
			newFleetOnPaper(t, `{ `+layeredHive+` nodes.web = { `+tt.entry+` }; }`).says(t, tt.line, code, tt.want...)
		})
	}
}

func TestWhatStandsBesideAHive(t *testing.T) {
	tooltest.Slow(t)
	const copied = `nodes.web = { options = { }; config.system.build.toplevel = system "web" { }; };`
	for _, tt := range []struct {
		name, outputs, line string
		code                int
		want                string
	}{
		{"a list", `nodes = [ { name = "web"; } ];`, "list", 0, `\Aweb +root@web$`},
		{"the hive beside a list", `nodes = [ { name = "web"; host = "own"; } ];`, "list .#colmenaHive", 0, `ann@web.invalid`},
		{"another name", `staging.web.optional = true;`, "list .#staging", 0, `^web +root@web `},
		{"an empty map under another name", `staging = { };`, "list .#staging", 2, `there are no nodes`},
		{"an empty map", `nodes = { };`, "build", 0, `2 nodes built`},
		{"an order", `nodes.order = [ "web" "db" ];`, "list", 0, `(?s)ann@web.*ann@db`},
		{"a further configuration", `nodes.spare = { };`, "list .#colmenaHive", 0, `(?s)ann@db.*root@spare.*ann@web`},
		{"a further system", `nodes.new.toplevel = system "own" { };`, "build --all", 0, `-own\b`},
		{"every host", `nodes = { web = { }; db = { }; };`, "apply --goal build", 0, `2 nodes built`},
		{"a selection of its own", `nodes = { web = { }; rollout.selection = "all"; };`, "explain web", 0, `selection +all`},
		{"a system for its node", `nodes.web.toplevel = system "own" { };`, "list .#colmenaHive", 2, `nodes.web: it has a system of its own`},
		{"a copy of the configurations", copied, "list", 2, "rename the output `nodes`"},
		{"the hive beside that copy", copied, "list .#colmenaHive", 0, `ann@web.invalid`},
		{"somebody's data", `nodes.web.address = "data";`, "list", 0, `not a node map`},
		{"a broken map", `nodes = throw "no";`, "list .#colmenaHive", 2, `evaluating \.#nodes`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			fleetWithOtherMap(t, "colmenaHive", tt.outputs).says(t, tt.line, tt.code, "(?m)"+tt.want)
		})
	}
}

func TestAnOutputDeployThatIsNotDeployRSs(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := fleetWithOtherMap(t, "", `deploy.nodes.db = node "db"; nodes.web.host = "own.invalid";`)
	f.says(t, "list", 0, `root@own.invalid`)
	f.lacks(t, "list .#deploy", "own.invalid")
}

func TestLookingAtHostsSkipsALaptopWithoutAnAddress(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	const hive = `hive // { nodes = { web = node "web" { } [ ]; guest = node "guest" { targetHost = null; } [ ];
		laptop = node "laptop" { targetHost = null; allowLocalDeployment = true; } [ ]; }; }`
	testHives(t, []hiveCase{
		{"status", hive, "", "status --json", 1, `"failed":\["web"\]`},
		{"generations", hive, "", "generations", 1, `skipping manual nodes.*: guest, laptop .* failed: web$`},
		{"by name", hive, "", "status guest", 1, `targetHost is null`},
		{"list", hive, "", "list", 0, `guest .* laptop .* web `},
	})
}
