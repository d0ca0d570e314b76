package cli

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// otherMaps has a map of each tool with the nodes web and db. Only db says where to build, and only web has a secret.
var otherMaps = map[string]string{
	"colmenaHive": `colmenaHive = let of = name: highestPrio: ours: {
		options = { deployment.buildOnTarget = { inherit highestPrio; }; passthru.definitions = [ { deploy-ssh = ours; } ]; };
		config.system.build.toplevel = system name { };
		config.deployment = { targetHost = "${name}.invalid"; targetUser = "ann"; buildOnTarget = false; replaceUnknownProfiles = true; }; };
		in { __schema = "v0.5"; nodes = { web = of "web" 1500 own; db = of "db" 100 { }; }; };`,
	"deploy": `deploy = let of = name: { hostname = "${name}.invalid"; profiles = { }; deploy-ssh.toplevel = system name { }; };
		in { sshUser = "ann"; nodes = { web = of "web" // { deploy-ssh = own // (of "web").deploy-ssh; }; db = of "db" // { remoteBuild = false; }; }; };`,
	"clan": `clan = let of = name: ours: { options.passthru.definitions = [ { deploy-ssh = ours; } ];
		config = { system.build.toplevel = system name { }; clan.core = { networking.buildHost = null; vars = { }; }; }; };
		in { clanInternals = { }; nixosConfigurations = { web = of "web" own; db = of "db" { }; };
		inventory.machines = { web.deploy.targetHost = "ann@web.invalid"; db.deploy = { targetHost = "ann@db.invalid"; buildHost = "localhost"; }; }; };
		clanInternals.machines = { };`,
}

func fleetWithOtherMap(t *testing.T, output, nodes string) fleetOnPaper {
	f := newFleetOnPaper(t, `let own = { secrets.theirs.command = [ "echo" "a" ]; deploy.settleTime = "7s"; }; in { `+otherMaps[output]+nodes+`
		nixosConfigurations = builtins.mapAttrs (name: _: { options = { }; config.system.build.toplevel = system name { }; }) { web = 0; spare = 0; }; }`)
	f.env = append(f.env, "XDG_CACHE_HOME="+t.TempDir())
	return f
}

func TestSettingsAddToAnotherToolsMap(t *testing.T) {
	tooltest.Slow(t)
	for output, ref := range map[string]string{"colmenaHive": "", "deploy": ".#nodes", "clan": ".#clan"} {
		t.Run(output, func(t *testing.T) {
			t.Parallel()
			f := fleetWithOtherMap(t, output, `nodes = { rollout.parallel = 10; defaults = { secrets.ours.command = [ "echo" "b" ];
				deploy = { settleTime = "9s"; confirmTimeout = "5m"; buildOnTarget = `+map[bool]string{true: "false", false: "true"}[output == "clan"]+`; }; }; };`)
			for range 2 { // the second time from the cache
				f.says(t, "explain "+ref+" web", 0, `web.invalid port 22 as ann`, `parallel +10 +\.#nodes rollout`, `settleTime +7s +\S*deploy-ssh`,
					`confirmTimeout +5m0s +\.#nodes defaults`, `buildOnTarget +\w+ +\.#nodes defaults`, `secret theirs`, `from +\.#nodes defaults.secrets`)
			}
			f.says(t, "explain "+ref+" db", 0, `buildOnTarget +false +(deploy|inventory)`, `settleTime +9s`)
			f.says(t, "explain "+ref+" spare", 2, `it is in nixosConfigurations, but not in this map`)
			if ref == "" {
				f.says(t, "explain spare --target-host new.invalid", 0, `new.invalid port 22 as root`, `settleTime +9s`)
			}
			for selection, want := range map[string]string{
				"": "db,web", "--all": "db,web", "--on *": "db,web",
			} {
				code, out, errs, _ := f.run(t, nil, "build --json "+ref+" "+selection)
				if got := takenBy(out); got != "build "+want {
					t.Errorf("%q: took %q with exit code %d, want %s\n%s", selection, got, code, want, errs)
				}
			}
		})
	}
}

func TestVerbsWithAdditions(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := fleetWithOtherMap(t, "colmenaHive", `nodes.rollout = { ask = true; selection = "explicit"; };`)
	f.says(t, "check", 0, `ann@web.invalid`, `2 nodes checked`)
	f.says(t, "explain --untrusted web", 0, `web.invalid port 22 as ann`)
	f.says(t, "__complete apply w", 0, `web`)
	for _, verb := range []string{"apply", "rollback", "apply .#colmenaHive"} {
		f.says(t, verb, 2, `\.#nodes has rollout.selection`, `--all means: db, web\n`)
		f.says(t, verb+" web", 2, `--yes`)
	}
	f.says(t, ". --on web", 2, `the command is missing`)
	f.says(t, ".#colmenaHive --on web", 2, `the command is missing`)

	withoutConfigurations := newFleetOnPaper(t, `let own = { }; in { `+otherMaps["deploy"]+` nodes.rollout.ask = true; }`)
	withoutConfigurations.says(t, "list", 0, `ann@web.invalid`)
	fleetWithOtherMap(t, "deploy", `nodes.rollout.aks = true;`).says(t, "list .#deploy", 2, `\.#nodes rollout.*did you mean "ask"`)
}

func TestDefaultsWithALogin(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.defaults.ssh.user = "ops"; colmenaHive.__schema = "v0.5"; colmenaHive.nodes = builtins.mapAttrs (name: highestPrio: {
		options.deployment.targetUser = { inherit highestPrio; };
		config = { system.build.toplevel = system name { }; deployment = { targetHost = "${name}.invalid"; targetUser = "root"; }; };
	}) { written = 100; unwritten = 1500; }; }`)
	f.says(t, "list", 0, `root@written.invalid`, `ops@unwritten.invalid`)
}

func TestWhatAMigrantReadsFirst(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	one := newFleetOnPaper(t, `{ deploy.nodes.web = { hostname = "web.invalid"; sshOpts = [ "-A" "-o" "CheckHostIP=no" ];
		profiles = { }; deploy-ssh.toplevel = system "web" { }; }; }`)
	code, _, errs, _ := one.run(t, nil, "build --flake .#web --show-trace")
	if code != 0 || strings.Contains(errs, "error:") || strings.Contains(errs, "using .#") || !strings.Contains(errs, "ssh options: ForwardAgent, CheckHostIP\n") {
		t.Errorf("exit code %d:\n%s", code, errs)
	}
	one.says(t, "build .#absent --all --show-trace", 2, `does not provide attribute`)
	fleetWithOtherMap(t, "deploy", otherMaps["colmenaHive"]).says(t, "list", 0, `using \.#colmenaHive; the flake also has \.#deploy\n`)
}
