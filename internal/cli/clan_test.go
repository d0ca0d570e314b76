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

// clanShape defines `clan` in the shape of clan-core's lib.clan.
const clanShape = `let
  machine = name: { networking ? { }, files ? { }, store ? "sops", explicit ? false, ours ? { }, ... }: {
    options.passthru.definitions = [ { deploy-ssh = ours; } ];
    config.system.build.toplevel = derivation { name = "nixos-system-${name}"; system = "x86_64-linux"; builder = "/bin/sh"; };
    config.sops = { secrets = files; age.keyFile = "/var/lib/sops-nix/key.txt"; };
    config.clan.core = {
      networking = { targetHost = null; buildHost = null; } // networking;
      deployment.requireExplicitUpdate = explicit;
      settings = { directory = ./.; machine = { inherit name; }; };
      vars.settings.secretStore = store;
      vars.age.secretLocation = "/etc/secret-vars";
      vars.generators.app.files = builtins.mapAttrs (name: file: {
        inherit name; rel_dir = "shared/app"; secret = true; deploy = true; neededFor = "services"; path = "/run/secrets/${name}";
      } // file) files;
    };
  };
  at = targetHost: more: { deploy = { inherit targetHost; } // more; };
  machines = {
    web = at "ssh://ann@10.0.0.2:2222?ConnectTimeout=7" { buildHost = "ci@big:2200"; } // { tags = [ "eu" ]; networking.targetHost = throw "read"; };
    db = { networking = { targetHost = "[fd00::2]:23"; buildHost = "localhost"; }; files.password = { }; };
    here = at "here" { buildHost = "ssh://ann@localhost:2222"; };
    unset = at "unset" { buildHost = ""; } // { networking.buildHost = "big"; };
    mesh.networking.targetHost = "mesh.example";
    same = at "root@same" { buildHost = "same"; };
    laptop = at "laptop" { } // { explicit = true; };
    nowhere = { };
    onion = { };
    older = { };
    own.ours.host = "10.0.0.9";
    broken = at "fd00::2" { };
    wrongport = at "a" { buildHost = "ci@big:2201"; };
    early = at "early" { } // { files = { luks.neededFor = "partitioning"; token.neededFor = "activation"; ca.deploy = false; }; };
    pass = at "pass" { } // { store = "password-store"; files.token = { }; };
    new = at "new" { } // { files = { token.path = "/no-such-path"; id = { secret = false; exists = false; }; }; };
    age = at "age" { } // { store = "age"; files.token = { }; };
  };
  network = priority: module: { networking = { inherit priority; module = "clan_lib.network.${module}"; }; };
  peer = host: { peer = { hosts = [ { plain = host; } ]; port = 22; user = null; }; };
  clan = rec {
    inventory = { inherit machines; };
    nixosConfigurations = builtins.mapAttrs machine machines;
    clanInternals = { inventoryClass = { inherit inventory; }; machines.x86_64-linux = nixosConfigurations; };
    exports = {
      "a/zerotier:zt::" = network 900 "zerotier";
      "a/zerotier:zt:peer:mesh" = peer "fd00::9";
      "b/internet:net::" = network 2000 "direct";
      "b/internet:net:default:mesh" = peer "192.0.2.1";
      "b/internet:net:default:same" = peer "192.0.2.2";
      instances.lan.networking = (network 1 "direct").networking // { peers.older.host.plain = "ann@192.0.2.3:24"; };
      "c/tor:tor::" = network 10 "tor";
      "c/tor:tor:server:mesh" = peer "a.onion";
      "c/tor:tor:server:onion" = peer "b.onion";
    };
  };
in `

func TestClan(t *testing.T) {
	tooltest.Slow(t)
	tooltest.Need(t, "ssh")
	store := nixtest.New(t)
	contacted, config := filepath.Join(store.Runner.Dir, "contacted"), filepath.Join(store.Runner.Dir, "config")
	if err := os.WriteFile(config, []byte("ProxyCommand touch "+contacted+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	flake := func(outputs string) string {
		return strings.TrimPrefix(store.Flake(t, clanShape+"{ inherit (clan) nixosConfigurations clanInternals; "+outputs+" }"), "path:")
	}
	current, old := flake("inherit clan;"), flake("")
	ownMap := flake(`nodes = { new.host = "10.0.0.4"; renamed.toplevel = clan.nixosConfigurations.new; web = { }; };`)

	for _, tt := range []struct {
		dir, args string
		code      int
		want      []string // regular expressions; one that begins with ! must not match
	}{
		{current, "explain .#clan @eu", 0, []string{
			`10.0.0.2 port 2222 as ann`, `user +ann +inventory.machines.web.deploy.targetHost`, `ConnectTimeout=7`, `elevate +sudo`, `buildHost +ci@big`, `!machine key`,
		}},
		{current, "explain .#clan db", 0, []string{`fd00::2 port 23 as root`, `buildOnTarget +false +clan.core.networking.buildHost`, `test -s /var/lib/sops-nix/key.txt`}},
		{current, "explain .#clan mesh", 0, []string{`192.0.2.1 port 22 as root`, `(?s)fd00::9.*mesh.example`, `buildOnTarget +true`, `instances.tor needs clan's own proxy`, `!onion`}},
		{current, "explain .#clan same", 0, []string{`same port 22 as root`, `buildOnTarget +true`, `!192.0.2.2`}},
		{current, "check .#clan older", 0, []string{`ann@192.0.2.3 +24`}},
		{current, "list .#clan", 0, []string{`laptop .*manual`, `nowhere .*manual`, `own +root@10.0.0.9\n`}},
		{current, "check .#clan nowhere", 2, []string{`clan has no address for this machine`}},
		{current, "check .#clan onion", 2, []string{`needs clan's own proxy; set inventory.machines.onion.deploy.targetHost`}},
		{current, "check .#clan onion --target-host 10.0.0.3", 0, []string{`root@10.0.0.3`}},
		{current, "check .#clan broken", 2, []string{`IPv6 address in brackets`}},
		{current, "check .#clan web wrongport", 2, []string{`node wrongport: .*different port`}},
		{current, "check .#clan early pass new age", 2, []string{
			`node early: only clan can upload these vars: app/token;`, `node pass: only clan can upload these vars: app/token;`,
			`node new: clan has not generated these vars yet: app/token, app/id;`, `node age: clan has not generated these vars yet: app/token;`,
		}},
		{current, "apply .#clan new --no-secrets --no-report", 1, []string{`new +refused`, `clan\s+vars\s+generate\s+new`}},
		{current, "apply .#clan early --no-report", 1, []string{`early +refused`, `clan\s+vars\s+upload\s+early`}},

		{current, "check web mesh same nowhere", 0, []string{
			`web +root@web +22`, `clan would use root@192.0.2.1 for mesh, ann@10.0.0.2 port 2222 with ssh options for web; .* pass .#clan`,
		}},
		{current, "check same nowhere", 0, []string{`!clan would`, `this flake uses clan; .* pass .#clan`}},
		{current, "check new", 2, []string{`node new: clan has not generated these vars yet: app/token, app/id; run .clan vars generate new`}},
		{current, "apply new --no-report", 1, []string{`new +refused`, `clan\s+vars\s+generate\s+new`}},
		{current, "build new --no-report", 1, []string{`new +build-failed`}},
		{current, "check early pass", 0, []string{`no problems`}},
		{ownMap, "check", 2, []string{`node new: clan has not generated`, `node renamed: clan has not generated`, `!node web`}},
		{old, "check .#clan", 2, []string{`add the output .clan = clan.config;`, `!selects no node`}},

		{current, "check .#clan early pass --no-secrets", 0, []string{`no problems`}},
		{current, "check .#clan new --no-keys", 2, []string{`not generated`}},
		{current, "check .#clan web wrongport --build-host other", 0, []string{`no problems`}},
		{current, "check .#clan web --require-pins", 2, []string{`not pinned.*: web`}},
		{current, "check .#clan web --build-host nowhere", 2, []string{`the build host nowhere: clan has no address`}},
		{current, "check .#clan web --build-host a --build-on-target", 2, []string{`can't be used with`}},
		{current, "check .#clan web --remote-eval --impure", 2, []string{`with --impure`}},
		{current, "check .#clan web --remote-eval", 0, []string{`no problems`}},
		{current, "explain .#clan db --build-host other --auto-rollback --canary 1 --no-steps", 0, []string{
			`buildHost +other +the command line`, `autoRollback +true +the command line`, `canary +1 +the command line`, `settleTime +3s +built-in`, `!test -s`,
		}},
		{current, "explain .#clan here", 0, []string{`buildOnTarget +false`, `buildHost +- `}},
		{current, "explain .#clan unset", 0, []string{`buildOnTarget +true`}},
		{current, "check .#nixosConfigurations db", 0, []string{`clan would use root@fd00::2 port 23 for db`}},
		{old, "check db", 0, []string{`db +root@db +22`, `clan would use root@fd00::2 port 23 for db`, `add the output .clan = `}},
	} {
		var out bytes.Buffer
		env := append([]string{"DEPLOY_SSH_CONFIG=" + config}, store.Runner.Env...)
		code := Run(t.Context(), Process{Args: strings.Fields(tt.args), Env: env, Dir: tt.dir, Stdout: &out, Stderr: &out})
		for _, want := range tt.want {
			pattern, absent := strings.CutPrefix(want, "!")
			if code != tt.code || regexp.MustCompile(pattern).Match(out.Bytes()) == absent {
				t.Errorf("deploy-ssh %s: exit code %d, want %d and %s:\n%s", tt.args, code, tt.code, want, &out)
				break
			}
		}
	}
	if _, err := os.Stat(contacted); err == nil {
		t.Error("a host was contacted")
	}
}
