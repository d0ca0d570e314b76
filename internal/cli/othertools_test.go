package cli

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// Maps of other tools and flakes without a map, with the real Nix and ssh. A try to connect leaves a file and fails.
func TestOtherTools(t *testing.T) {
	tooltest.Slow(t)
	tooltest.Need(t, "ssh")
	store := nixtest.New(t)
	root := store.Runner.Dir
	contacted, config := filepath.Join(root, "contacted"), filepath.Join(root, "config")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(config, "ProxyCommand touch "+contacted+"\nHost alias\n User bob\n")
	modules, err := os.ReadFile("../../tests/vm/stand-in/modules.nix")
	if err != nil {
		t.Fatal(err)
	}
	folder := func(file, text string) string {
		dir, err := os.MkdirTemp(root, "map-")
		if err == nil {
			err = os.CopyFS(dir, os.DirFS("testdata/othertools"))
		}
		if err != nil {
			t.Fatal(err)
		}
		write(filepath.Join(dir, "nixpkgs/modules.nix"), string(modules))
		write(filepath.Join(dir, file), text)
		return dir
	}
	flake := func(outputs string) string {
		return folder("flake.nix", `{ outputs = _: with import ./shapes.nix; { nixosConfigurations.web.config.system.build.toplevel = system "web"; `+outputs+` }; }`)
	}
	rs, hive, plain := flake("deploy = deploy;"), flake("colmenaHive = hive; colmena = throw \"read\";"), flake("")
	const spare = `nixosConfigurations.spare.config.system.build.toplevel = system "spare"; `
	outside := flake(spare + "colmenaHive = hive;")
	keys := func(text string) string { return flake("colmenaHive = withKeys { " + text + " };") }
	lazy := flake(`colmenaHive = hive // { nodes = hive.nodes // { broken = throw "its settings are read"; }; };`)
	file := folder("hive.nix", "(import ./shapes.nix).raw")
	configured := flake(`deploy.nodes = builtins.mapAttrs (name: _: {
		hostname = name; sshUser = "root"; sshOpts = [ "-F" "${name}.conf" ]; profiles.system.path = nixos name; }) { a = 0; b = 0; };`)
	write(filepath.Join(configured, "a.conf"), "")
	logins := flake(`deploy.nodes = builtins.mapAttrs (hostname: profiles: { inherit hostname profiles; }) {
		keys = { system = { sshUser = "root"; sshOpts = [ "-i" "/keys/root" ]; path = nixos "a"; }; home = { sshUser = "ann"; path = home; }; };
		unnamed = { system = { sshUser = "root"; path = nixos "a"; }; home.path = home; };
		sudo = { system = { sshUser = "ann"; user = "root"; path = nixos "a"; }; home = { sshUser = "bob"; path = home; }; };
		later = { a = { sshUser = "ann"; path = home; }; b = { sshUser = "root"; path = wrap (package "tools") ":"; }; };
		rootless = { a = { sshUser = "ann"; path = home; }; b = { sshUser = "bob"; path = home; }; };
		ports = { system = { sshUser = "root"; path = nixos "a"; }; home = { sshUser = "bob"; sshOpts = [ "-p" "2" ]; path = home; }; }; };`)
	groups := flake(`deploy = { sshUser = "root"; groups = "fleet";
		nodes.a = { hostname = "a"; groups = [ "eu" "env:prod" ];
			profiles.system = { groups = [ "servers" ]; path = nixos "a"; }; profiles.home = { groups = [ "homes" ]; user = "ann"; path = home; }; };
		nodes.b = { hostname = "b"; groups = null; profiles.system = { groups = [ "servers" ]; path = nixos "b"; }; }; };`)
	droid := flake(`deploy.nodes = builtins.mapAttrs (hostname: system: { inherit hostname; sshUser = "ann"; profiles = { inherit system; }; }) {
		phone.path = wrap (package "nix-on-droid-generation") "$PROFILE/activate"; mistake.path = nixos "a"; };`)
	calledNodes := flake(`nixosConfigurations.nodes = { options = { }; extendModules = null; pkgs = throw "read"; config.system.build.toplevel = system "nodes"; };`)
	renamed := flake("")
	write(filepath.Join(renamed, "colmena.nix"), "(import ./shapes.nix).raw")
	write(filepath.Join(renamed, "fleet.plan"), "{}")
	if err := os.Rename(flake(""), filepath.Join(root, "dotfiles.nix")); err != nil {
		t.Fatal(err)
	}
	morph := flake("")
	write(filepath.Join(morph, "network.nix"), "{ }")
	const goodKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGood"
	team := flake(`nodes = { web = { }; recipients = [ "` + goodKey + `\necdsa-sha2-nistp256 AAAAE2VjZHNh\n" ]; };`)
	linkLocal := flake(`nodes = builtins.mapAttrs (name: host: { inherit host; toplevel = system name; ssh.options = [ "ProxyCommand=none" ]; }) {
		bare = "fe80::1"; url = "fe80::2%25lo"; good = "fe80::3%1"; };`)
	below := filepath.Join(flake(""), "nixpkgs")
	write(filepath.Join(below, "hive.nix"), "(import ../shapes.nix).raw")

	for _, tt := range []struct {
		dir, args string
		code      int
		want      []string // regular expressions
	}{
		{rs, "list", 0, []string{`: home, web: magicRollback`, `web +ann@10.0.0.2:2222 +profiles system, home +optional`, `db +root@db.example:2200\n`, `home +root@laptop:2200 +profiles tools, home-manager\n`, `tunnel .* refused`}},
		{hive, "--accept-flake-config", 2, []string{"deploy-ssh plan NODE --accept-flake-config "}},
		{hive, ".#colmenaHive --offline -j 2", 2, []string{`deploy-ssh plan '?.#colmenaHive'? NODE --max-jobs 2 --offline `}},
		{rs, "--offline --all", 2, []string{"the command is missing"}},
		{rs, "explain web", 0, []string{
			`10.0.0.2 port 2222 as ann`, `user +ann +deploy.sshUser`, `elevate +doas +deploy.nodes.web.sudo`, `confirmTimeout +45s`, `substitute +false`, `ConnectTimeout=7`,
			`switchTimeout +10m0s +deploy.nodes.web.profiles.system.activationTimeout`, `Compression=yes`, `ForwardAgent=yes`, `IdentityFile="/keys/my key"`, `(?s)shared.*own`, "ssh's -t left out",
		}},
		{rs, "explain .#deploy.nodes db", 0, []string{`db.example port 2200 as root`, `confirmTimeout +0s +deploy.nodes.db.magicRollback`, `elevate +- `}},
		{rs, "check web db", 0, []string{"2 nodes checked, no problems"}},
		{rs, "check", 2, []string{`node custom: .* activation of its own.*NAME.config.system.build.toplevel`, `node tunnel: .* no option for -L`}},
		{rs, "apply --on tunnel,custom --no-report", 1, []string{`tunnel +refused`, `custom +refused`}},
		{rs, "explain home", 0, []string{`as root`, `kind +home-manager\n +user +ann\n`, `elevate +- `}},
		{logins, "explain keys", 0, []string{`as root`, `kind +home-manager\n +user +ann\n`, `IdentityFile=/keys/root`}},
		{logins, "explain sudo", 0, []string{`as ann`, `elevate +sudo`, `kind +home-manager\n +user +bob\n`}},
		{logins, "explain later", 0, []string{`as root`, `kind +home-manager\n +user +ann\n`}},
		{logins, "check keys sudo later", 0, []string{`no problems`}},
		{logins, "check", 2, []string{`node rootless: .*b.sshUser differs.*none of their logins becomes root`, `node ports: .*home.sshOpts differs`, `node unnamed: .*home has neither`}},

		{groups, "list", 0, []string{`a +root@a +.*@fleet +@eu +@homes +@servers`, `the tags ."env:prod"`}},
		{groups, "check --groups eu", 0, []string{`a +root@a`, `1 node checked`}},
		{groups, "check --groups homes servers", 0, []string{`2 nodes checked`}},
		{groups, "check --groups fleet --exclude @eu", 0, []string{`b +root@b`, `1 node checked`}},
		{groups, "check @homes&@servers", 2, []string{`selects no node`}},
		{groups, "check --groups typo", 2, []string{`"@typo" selects no node`}},
		{groups, "apply b --groups eu", 2, []string{`--groups can't be used with another selection`}},
		{groups, "apply --groups eu --on b", 2, []string{`--groups can't be used with another selection`}},
		{groups, "apply .#b --groups eu", 2, []string{`attribute`}},
		{groups, "apply --test --boot", 2, []string{`the goal is already test`}},
		{groups, "apply --test --install-bootloader", 2, []string{`can't be used with --goal test`}},
		{groups, "switch --all --test", 2, []string{`conflicts with --goal test`}},
		{rs, "explain web.home", 0, []string{`kind +home-manager\n +user +bob\n +activate +"[$]PROFILE/deploy-rs-activate"`, `elevate +doas`}},
		{flake(`deploy = deploy; nodes.web.profiles.home.package = package "other";`), "explain web.home", 0, []string{`user +bob\n +activate +"[$]PROFILE/deploy-rs-activate"`}},
		{flake(`deploy = deploy; nodes.home.profiles.tools = { package = package "other"; activate = "true"; };`), "explain home.tools", 0, []string{`user +ann\n +link +/opt/tools\n +activate +true`}},
		{flake(`deploy = deploy; nodes.web.profiles.home = { package = package "other"; user = "eve"; };`), "build web.home", 1, []string{`building other failed`}},
		{flake(`deploy = deploy; nodes.db.ssh.options = [ "User=eve" ];`), "list --json db", 0, []string{`"user": ?"eve"`}},
		{rs, "explain home.home-manager", 0, []string{`kind +home-manager\n +user +ann\n  \S`, `laptop port 2200 as ann`, `elevate +- `}},
		{rs, "explain home --exclude home.home-manager", 0, []string{`kind +custom\n +user +ann\n +link +/opt/tools\n +activate `, `as root`}},
		{rs, "check web.system --exclude home.tools", 0, []string{"1 node checked"}},
		{flake("deploy.nodes = { inherit mac; empty = mac // { profiles = { }; }; };"), "check --json", 0, []string{`\{\s+"kind": "darwin",\s+"name": "system",\s+"origin": "",\s+"user": "root"\s+\}`}},
		{flake(`deploy.nodes.a = mac // { profiles.web.path = nixos "a"; };`), "check", 2, []string{"a NixOS system outside the system profile"}},
		{rs, "exec --on tunnel -- true", 1, []string{"no option for -L"}},
		{rs, ".#deploy", 2, []string{`\n  deploy-ssh apply '.#deploy'\n$`}},
		{rs, ".", 2, []string{`\n  deploy-ssh apply \. --max-failures 0\n$`}},
		{rs, "", 2, []string{`\n  deploy-ssh apply --max-failures 0\n$`}},
		{hive, ".", 2, []string{"No host was contacted", "nothing was deployed"}},
		{configured, "check a --ssh-config ./a.conf", 0, []string{"no problems"}},
		{configured, "check --ssh-config ./a.conf", 2, []string{`node b: .* --ssh-config b.conf`}},
		{rs, ". --on web", 2, []string{`write:\n  deploy-ssh apply \. --on web\n`}},
		{rs, "explain .#nixosConfigurations", 0, []string{`ignores the addresses and users in .#deploy`, "web port 22 as root"}},

		{outside, "explain --flake .#spare --target-host ann@10.0.0.9", 0, []string{`10.0.0.9 port 2345 as ann`, `colmenaHive has no such node`}},
		{outside, "explain web --target-host 10.0.0.9", 0, []string{`connects to 10.0.0.9`, `user +ann +deployment.targetUser`}},
		{outside, "explain spare", 2, []string{`but not in this map`}},
		{outside, "explain .#colmenaHive spare --target-host 10.0.0.9", 2, []string{`but not in this map`}},
		{flake(spare + "nodes.web = { };"), "explain spare --target-host 10.0.0.9", 2, []string{`but not in this map`}},
		{hive, "check web alias", 0, []string{`web +ann@10.0.0.3 +2022`, `alias +bob@alias +22`, `env:prod`}},
		{hive, "explain @eu", 0, []string{`elevate +sudo +deployment.privilegeEscalationCommand`, `Port=2022 +deployment.targetPort`}},
		{hive, "apply", 2, []string{"--all"}},
		{hive, "plan --on laptop --no-build", 1, []string{`this\s+machine\s+is\s+not\s+the\s+node`}},
		{hive, "explain vault", 0, []string{`option +deployment.keys.token.text`, `path +/run/keys/token`}},
		{keys(`a = { text = "a"; keyFile = "/a"; };`), "check", 2, []string{`keys."a": it has more than one of`}},
		{keys(`a = { text = "a"; path = "/my keys/a"; };`), "check", 2, []string{`keys."a": the path "/my keys/a" must`}},
		{keys(`a.text = "a"; b = { text = "b"; path = "/run/keys//a"; };`), "check", 2, []string{`keys."b": the key a has the same path`}},
		{keys(`".env".text = "a";`), "explain vault", 0, []string{`dot.env`, `path +/run/keys/.env`}},
		{keys(`".env".text = "a"; "dot.env".text = "b";`), "check", 2, []string{`another key is already the secret dot.env`}},
		{keys(`own.text = "a";`), "check", 2, []string{`keys."own": passthru.deploy-ssh.secrets already has a secret with this name`}},
		{keys(`a = { text = "a"; permissions = "u=r"; };`), "secrets --all", 1, []string{`vault +refused`, `"u=r"`}},
		{keys(`a = { text = "a"; permissions = "u=r"; };`), "plan --no-build", 1, []string{`vault +refused`, `"u=r"`}},
		{keys(`a.text = "the text of a key"; b = { };`), "secrets --all", 2, []string{`a secret can't be read\s+nodes.vault.secrets.b: .* empty`}},
		{keys(`a.text = throw "the text of a key";`), "secrets --all", 2, []string{`keys.a.text: .*evaluat`}},
		{keys(`a.keyCommand = [ "touch" "` + contacted + `" ];`), "check", 0, []string{`secret a\b.*\s.*touch`}},
		{folder("hive.nix", `(import ./shapes.nix).raw // { web.deployment.keys = { a.text = "the text of a key"; b.text = ""; }; }`), "secrets --on web", 2,
			[]string{`a secret can't be read\s+nodes.web.secrets.b: .* empty`}},
		{flake(`colmena = raw // { web.deployment.keys.a.text = "a"; };`), "check web", 0, []string{`1 node checked`}},
		{lazy, "check w*", 0, []string{"1 node checked"}},
		{lazy, "check @eu", 2, []string{"its settings are read"}},
		{flake("colmena = raw;"), "check", 0, []string{`web +root@web.example.org +2201`, `db +root@db.example.net +2200`}},
		{file, "", 2, []string{`hive.nix has 2 nodes`, `db +root@db.example.net:2200 +@data`}},
		{file, "check hive.nix web", 0, []string{"1 node checked"}},
		{file, "check --untrusted", 2, []string{"can't evaluate"}},

		{flake(`deploy = deploy; nodes.own.toplevel = system "own";`), "", 2, []string{".#nodes has 6 nodes"}},
		{flake(`deploy = deploy; nodes = { a = "10.0.0.1"; b.ip = "10.0.0.2"; };`), "list", 0, []string{"`nodes` is not a node map", `tunnel +ann@`}},
		{flake(`deploy = deploy; nodes.own.host = "10.0.0.1";`), "check own", 2, []string{"deploy has no node own", "`toplevel`"}},
		{flake(`deploy = deploy; nodes.own.toplvel = system "own";`), "", 2, []string{"toplvel"}},
		{flake(`deploy = deploy; nodes.own = throw "a slip";`), "", 2, []string{"a slip"}},
		{flake(`nodes.a = "10.0.0.1";`), "", 2, []string{"a string"}},
		{flake(`colmena.own.toplevel = system "own";`), "check .#colmena", 0, []string{`own +root@own`}},

		{droid, "explain phone", 0, []string{`kind +custom\n +user +ann\n +activate `, `elevate +- `}},
		{droid, "check phone", 0, []string{"no problems"}},
		{droid, "check mistake", 2, []string{"a NixOS system needs root"}},
		{droid, "check mistake --sudo", 0, []string{"no problems"}},
		{calledNodes, "list", 0, []string{`nodes +root@nodes`, `web +root@web`}},
		{calledNodes, "check --on nodes", 0, []string{"1 node checked"}},
		{morph, "check ./network.nix", 2, []string{"morph's network.nix is not supported"}},
		{file, "check ./shapes.nix", 2, []string{"./shapes.nix was read as a hive"}},
		{renamed, "list ./colmena.nix", 0, []string{"root@db.example.net:2200"}},
		{renamed, "check ./colmena.nix web", 0, []string{"1 node checked"}},
		{renamed, "list ./colmena.nix --untrusted", 2, []string{"--untrusted can't evaluate"}},
		{renamed, "list ./colmena.nix#web", 2, []string{"is a file, not a flake"}},
		{renamed, "list ./colmema.nix", 2, []string{"colmema.nix"}},
		{renamed, "list colmena.nix", 2, []string{"write ./colmena.nix"}},
		{renamed, "list --config colmena.nix", 2, []string{"deploy-ssh list ./colmena.nix"}},
		{renamed, "apply ./fleet.plan", 2, []string{"is a file, not a flake"}},
		{root, "list ./dotfiles.nix", 0, []string{"root@web"}},
		{filepath.Join(file, "nixpkgs"), "list", 0, []string{"root@db.example.net:2200"}},
		{team, "check", 2, []string{`line 2, "ecdsa-sha2-nistp256 AAAAE2VjZHNh": age can only`}},
		{linkLocal, "check", 0, []string{`bare: note: .* fe80::1%eth0`, `url: note: .* fe80::2%eth0`}},
		{linkLocal, "explain good --json", 0, []string{`"notes": \[\s*("[^"]*leads to[^"]*"\s*)?\]`}},
		{flake(`colmenaHive = let locked = withKeys { a.text = "the text of a key"; }; in locked // { nodes = hive.nodes // locked.nodes; };`), "check web --remote-eval --build-on-target", 2, []string{`plain-text secret: .*keys.a.text of node vault`}},

		{plain, "explain web --target-host ann@10.0.0.9 --sudo", 0, []string{"10.0.0.9 port 2345 as ann", `elevate +sudo +--sudo`}},
		{hive, "explain web --target-host 10.0.0.9", 0, []string{"Compression=yes", "port 2345", "Port=2022"}},
		{below, "", 2, []string{"hive.nix has 2 nodes"}},
		{hive, "explain --target-host 10.0.0.9", 2, []string{"none has the name or address", "--on vault"}},
		{flake(`nodes.alias = { toplevel = system "a"; ssh.user = "@ssh-config"; };`), "check", 0, []string{"bob@alias"}},
		{flake(`nodes.web.toplevel = package "hello-2.12";`), "check", 0, []string{"warning: .*hello-2.12", "1 node checked"}},
	} {
		var out bytes.Buffer
		env := append([]string{"DEPLOY_SSH_CONFIG=" + config, "NIX_SSHOPTS=-C -p 2345"}, store.Runner.Env...)
		if tt.dir == logins {
			env = append(env, "DEPLOY_SSH_USER=me")
		}
		code := Run(t.Context(), Process{Args: strings.Fields(tt.args), Env: env, Dir: tt.dir, Stdout: &out, Stderr: &out})
		if strings.Contains(out.String(), "the text of a key") {
			t.Errorf("deploy-ssh %s shows a key:\n%s", tt.args, &out)
		}
		for _, want := range tt.want {
			if code != tt.code || !regexp.MustCompile(want).Match(out.Bytes()) {
				t.Errorf("deploy-ssh %s: exit code %d, want %d and %s:\n%s", tt.args, code, tt.code, want, &out)
				break
			}
		}
	}
	if _, err := os.Stat(contacted); err == nil {
		t.Error("a host was contacted")
	}
	saved := 0
	err = filepath.WalkDir(filepath.Join(root, "home"), func(path string, d fs.DirEntry, err error) error {
		if text, _ := os.ReadFile(path); bytes.Contains(text, []byte("the text of a key")) {
			t.Errorf("%s has the text of a key", path)
		} else if bytes.Contains(text, []byte("token")) {
			saved++
		}
		return err
	})
	if err != nil || saved == 0 {
		t.Errorf("%d saved evaluations name the key (%v)", saved, err)
	}
}

// Nix's common flags reach the evaluation and the build.
func TestFlagsOfNix(t *testing.T) {
	tooltest.Need(t, "ssh")
	store := nixtest.New(t)
	input := func(name string) string { return store.Flake(t, `{ name = "`+name+`"; }`) }
	dir := strings.TrimPrefix(input(""), "path:")
	text := `{ nixConfig.cores = 3; inputs.other.url = "` + input("first") + `"; outputs = { other, ... }: { nodes.web.toplevel = derivation {
		name = "web"; system = "` + nixtest.Platform() + `"; builder = "/bin/sh"; args = [ "-c" "echo ${other.name} on $NIX_BUILD_CORES; exit 1" ]; }; }; }`
	if err := os.WriteFile(filepath.Join(dir, "flake.nix"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := store.Runner.Run(t.Context(), child.Command{Name: "nix", Args: []string{"flake", "lock", "path:" + dir}}); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"--accept-flake-config --offline":                             "first on 3",
		"--accept-flake-config --cores 5 --refresh -j 1 --builders=":  "first on 5",
		"--cores 1 --override-input other " + input("second") + " -v": "second on 1",
	} {
		var out bytes.Buffer
		Run(t.Context(), Process{Args: strings.Fields("apply build " + args), Env: store.Runner.Env, Dir: dir, Stdout: &out, Stderr: &out})
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: want %s in:\n%s", args, want, &out)
		}
	}
}
