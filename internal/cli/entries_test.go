package cli

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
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
				f.says(t, "check", 0, `root@web`, `ignores the address, login, secrets and other settings of web in \.#clan`)
				return
			}
			for _, selection := range []string{"", "--all", "--on *"} {
				code, out, errs, _ := f.run(t, nil, "build --json "+ref+" "+selection)
				if got := takenBy(out); got != "build web" {
					t.Errorf("%q: took %q with exit code %d, want only web\n%s", selection, got, code, errs)
				}
			}
			for _, selection := range []string{"", "@new"} {
				f.says(t, "build "+ref+" "+selection, 0, `\.#nodes leaves out db of \.#`+output+`; to include a node, add nodes.db = \{ \};`)
			}
			f.says(t, "build "+ref+" d*", 2, "only the nodes that the output `nodes` lists")
			f.says(t, "explain "+ref+" --target-host db.invalid", 2, `--on db`)
			f.says(t, "explain "+ref+" --target-host new.invalid", 0, `new.invalid port 22`)
			f.lacks(t, "build "+ref+" web", "leaves out", "ignor")
			f.says(t, ".#nodes --goal build", 0, `1 node built`)
		})
	}
}

// layeredHive has a node with a setting of each kind, and others that it can refer to.
const layeredHive = `colmenaHive = let of = name: deployment: ours: { options.passthru.definitions = [ { deploy-ssh = ours; } ];
	config = { system.build.toplevel = system name { }; deployment = { targetHost = "${name}.invalid"; targetUser = "ann"; } // deployment; }; };
	in { __schema = "v0.5"; nodes = { big = of "big" { tags = [ "strong" ]; } { };
		web = of "web" { targetPort = 2200; sshOptions = [ "-J" "gate.invalid" ]; tags = [ "old" ]; }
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
		{"a setting wins over passthru", `deploy.settleTime = "9s";`, "explain web", []string{`settleTime +9s +\.#nodes nodes.web.deploy`}},
		{"false wins over true", `manual = false;`, "build", []string{`1 node built`}},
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

func TestWhatStandsAloneBesideAHive(t *testing.T) {
	tooltest.Slow(t)
	const ignored = `ignores the address, login, secrets and other settings of web in \.#colmenaHive`
	for _, tt := range []struct{ name, outputs, ref, login string }{
		{"a host", `nodes.web.host = "own.invalid";`, "", "root@own.invalid"},
		{"a user", `nodes.web.ssh.user = "ops";`, "", "ops@web "},
		{"a system", `nodes.web.toplevel = system "own" { };`, "", "root@web "},
		{"a list", `nodes = [ { name = "web"; } ];`, "", "root@web "},
		{"another name", `staging.web.optional = true;`, ".#staging", "root@web "},
		{"defaults with a login", `nodes = { defaults.elevate = "sudo"; web.optional = true; };`, "", "root@web "},
		{"a host beside an entry that extends", `nodes = { web.host = "own.invalid"; db = { }; };`, "", `(?s)ann@db.invalid.*root@own.invalid`},
		{"a system beside an entry that extends", `nodes = { web.toplevel = system "own" { }; db = { }; };`, "", `(?s)ann@db.invalid.*root@web `},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			f := fleetWithOtherMap(t, "colmenaHive", tt.outputs)
			f.says(t, "check "+tt.ref, 0, tt.login, ignored)
			f.says(t, "check .#colmenaHive web", 0, `ann@web.invalid`)
			if strings.Contains(tt.outputs, `"own" { }`) {
				f.says(t, "build web", 0, `-own\b`)
			}
		})
	}
}

func TestEntriesWithNothingButNames(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	fleetWithOtherMap(t, "colmenaHive", `nodes.web = { };`).says(t, "list", 0, `ann@web.invalid`, `leaves out db`)
	fleetWithOtherMap(t, "colmenaHive", `nodes = { web = { }; spare = { }; };`).says(t, "list", 0, `not a node map`, `ann@db.invalid`)
}

func TestSettingsThatDoNotApplyAreNamed(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := fleetWithOtherMap(t, "colmenaHive", `nodes = { rollout.ask = true; web.host = "own.invalid"; }; staging.spare = { };`)
	for _, ref := range []string{".#colmenaHive", ".#nixosConfigurations"} {
		f.says(t, "build "+ref+" web", 0, `the settings in \.#nodes don't apply to `+ref)
	}
	f.says(t, "check .#staging", 0, `the settings in \.#nodes don't apply to \.#staging`)
	f.lacks(t, "build .#staging", "don't apply")
	f.says(t, "list", 0, `leaves out db`, `ignores the address`)
	fleetWithOtherMap(t, "colmenaHive", `nodes = { defaults.ssh.user = "ops"; web = { }; };`).says(t, "list", 0, `leaves out db .* with its host and login`)
	fleetWithOtherMap(t, "colmenaHive", `nodes.web.address = "somebody's data";`).lacks(t, "check .#colmenaHive", "don't apply")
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
