package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

// thisMachineFlake has no map. The test adds one in the place of MAP.
const thisMachineFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      system = name: hostName: toplevels.mkToplevel { inherit name; etc.hostname = hostName; };
      configuration = toplevel: { options = { }; config.system.build = { inherit toplevel; }; };
      mac = configuration (throw "not evaluated") // { class = "darwin"; };
    in {
      first = system "first" "deployer";
      nixosConfigurations = { deployer = configuration (system "own" "deployer"); web = configuration (system "web" "web"); };
      darwinConfigurations = { deployer = mac; Anns-Mac = mac; };
      # MAP
    };
}
`

// TestThisMachine deploys the deployer itself, as an ordinary user and without an sshd.
func TestThisMachine(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	d := rigworld.StartDeployer(t, rig.Config{}, thisMachineFlake).Deployer
	for path, f := range toplevels.HostFiles() {
		if err := d.WriteFile(t.Context(), path, []byte(f.Content), f.Mode); err != nil {
			t.Fatal(err)
		}
	}
	root := rigworld.Script(t, d, rigworld.Flake)
	root(0, toplevels.InstallFirst+` "$(nix build --no-link --print-out-paths .#first)"
		systemctl stop ssh.socket ssh.service
		systemd-run --quiet --unit nix-daemon nix-daemon; await '[ -S /nix/var/nix/daemon-socket/socket ]'
		useradd -m ann; echo ann:open-sesame | chpasswd; cp -r . ~ann/flake; chown -R ann ~ann/flake
		echo 'ann ALL=(ALL) ALL' >/etc/sudoers.d/ann; echo 'permit nopass ann' >/etc/doas.conf`)
	ann := func(code int, command string, patterns ...string) {
		t.Helper()
		root(code, "cd ~ann/flake; runuser -u ann -- env -u CI HOME=/home/ann "+command, patterns...)
	}
	withMap := func(text string) {
		t.Helper()
		root(0, `sed 's|# MAP|`+text+`|' flake.nix >~ann/flake/flake.nix`)
	}
	runs := func(name string) {
		t.Helper()
		root(0, "readlink /run/current-system", "-"+name+`\b`)
	}

	// Without a map, sudo's password is asked for once, and only on a terminal.
	ann(1, "deploy-ssh apply --local", "elevation-refused", "--local .*--ask-password")
	runs("first")
	root(0, `cd ~ann/flake; { await 'stty -a -F "$(cat /tmp/tty)" | grep " -echo "' >/dev/null; echo open-sesame; } |
		script -qec 'tty >/tmp/tty; runuser -u ann -- env -u CI HOME=/home/ann deploy-ssh switch --local --settle-time 0 --no-progress' /dev/null`,
		"password of ann on deployer", "switched")
	runs("own")
	ann(0, "script -qec 'deploy-ssh plan --local --elevate doas' /dev/null </dev/null", "up to date")

	// A map of the servers has no node for this machine, and its settings are not meant for it.
	withMap(`nodes = { defaults.before = [ { name = "servers only"; run = "false"; } ]; web = { }; };`)
	const doas = `DEPLOY_SSH_NODES='{"defaults":{"elevate":"doas","deploy":{"settleTime":"0"}}}' `
	ann(0, doas+"deploy-ssh rollback deployer --local", "has no node for this machine")
	runs("first")
	ann(0, doas+"deploy-ssh plan --local --out ../plan", "--plan ../plan --local")
	ann(0, doas+"deploy-ssh apply --plan ../plan --local", "switched")
	runs("own")

	// Its rollout.ask is, in a terminal and in a script.
	withMap(`nodes = { rollout.ask = true; web = { }; };`)
	onTerminal := func(code int, command, answer string, patterns ...string) {
		t.Helper()
		root(code, `cd ~ann/flake; rm -f /tmp/screen; { await 'grep -F "[y/N]" /tmp/screen' >/dev/null 2>&1; echo `+answer+`; } |
			script -qefc 'runuser -u ann -- env -u CI HOME=/home/ann deploy-ssh `+command+` --elevate doas --settle-time 0 --no-progress' /tmp/screen`, patterns...)
	}
	onTerminal(1, "rollback --local", "n", `Roll back deployer\?`, "cancelled")
	runs("own")
	ann(2, doas+"deploy-ssh switch --local", "add --yes")
	ann(0, doas+"deploy-ssh switch --local --yes", "unchanged")

	// The map's node for this machine wins over the configuration with its name.
	withMap(`nodes.mine = { toplevel = system "mine" "deployer"; expect.hostName = "deployer"; manual = true; };`)
	ann(0, doas+"deploy-ssh apply --local --build-host localhost", "mine +switched")
	runs("mine")

	withMap(`nodes.deployer = { host = "server.invalid"; toplevel = system "server" "server"; };`)
	ann(1, doas+"deploy-ssh apply --local", "refused", "host called server", "instead of on server.invalid")
	withMap(`nodes.deployer.expect.machineId = "0123456789abcdef0123456789abcdef";`)
	ann(2, doas+"deploy-ssh apply --local", "machine id differs")
	withMap(`nodes = { deployer = { }; web.expect.hostName = "deployer"; };`)
	ann(2, doas+"deploy-ssh apply --local", "several nodes match this machine: deployer, web")
	runs("mine")

	withMap(`nodes.defaults = { elevate = "doas"; deploy.settleTime = "0"; };`)
	root(0, "mkdir /etc/nixos; ln -s ~ann/flake/flake.nix /etc/nixos")
	ann(0, "env -C / deploy-ssh apply --local", "using /home/ann/flake", "switched")
	runs("own")

	withMap(``)
	ann(0, `DEPLOY_SSH_NODES='{"nodes":{"deployer":{"local":true,"elevate":"doas"}}}' deploy-ssh status deployer`, "up to date")

	ann(2, "deploy-ssh switch", "for this machine, pass --local")
	ann(1, "deploy-ssh switch --flake .#deployer", `seems to be this\s+machine`, "--local")

	// Another name needs a yes, and no other configuration may be this machine's.
	ann(2, doas+"deploy-ssh switch --local --flake .#web --yes", "this machine matches deployer, not web")
	root(0, "hostname nixos")
	ann(2, doas+"deploy-ssh switch --local", `called "nixos"`, "--local --on NAME")
	ann(2, doas+"DEPLOY_SSH_ASK=0 deploy-ssh switch --local --flake .#web", "called nixos, but the configuration is web", "add --yes")
	ann(2, doas+"deploy-ssh exec --local web -- true", "run this in a terminal")
	onTerminal(1, "switch --local --flake .#web", "n", `Is this machine web\?`)
	ann(0, doas+"deploy-ssh plan --local web --out ../plan", "note: this machine is called nixos")
	runs("own")
	onTerminal(0, "switch --local --flake .#web", "y", "switched")
	runs("web")
	root(0, "hostname nixos")
	withMap(`nodes.nixos.toplevel = system "fresh" "nixos"; nodes.db = { toplevel = system "db" "db"; expect.hostName = "db"; };`)
	ann(2, doas+"deploy-ssh switch --local db --yes", "this machine is not the node db")
	ann(2, doas+"deploy-ssh switch --local", "both called nixos")
	root(0, "mount --bind /dev/null /etc/machine-id")
	ann(2, doas+"deploy-ssh switch --local --yes", `has\s+no\s+/etc/machine-id`)
	root(0, "umount -l /etc/machine-id")
	ann(0, doas+"deploy-ssh switch --local --yes", "switched")
	runs("fresh")
	ann(0, doas+"deploy-ssh plan --local web --out ../plan", "has no node for this machine")
	ann(0, doas+"deploy-ssh apply --local --plan ../plan --yes", "switched")
	runs("web")
	root(0, "hostname deployer")
	withMap(``)

	// /etc/nixos is a link to root's repository.
	root(0, `rm -r /etc/nixos; cp -r . /srv/nixos; ln -s /srv/nixos /etc/nixos; cd /srv/nixos; git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm one`)
	const allow = "git config --global --add safe.directory /srv/nixos"
	ann(2, "deploy-ssh check --local --flake /etc/nixos", "belongs to root", allow)
	ann(0, "env -C / "+allow)
	ann(0, "deploy-ssh check --local --flake /etc/nixos", "no problems")

	// sudo -E leaves nothing of root's in the user's home, and what an earlier release has left is explained.
	root(0, `rm -r ~ann/.cache ~ann/.local; echo 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ann`)
	ann(0, "sudo -E "+rigworld.Program+" switch --local --settle-time 0", "switched")
	root(0, `test -z "$(find ~ann -user root ! -name flake.nix | tee /dev/stderr)"; mkdir -p ~ann/.local/state/deploy-ssh`)
	ann(0, "deploy-ssh list", "sudo chown -R ann: /home/ann/.local")

	// A Mac goes by its local host name, and takes only a nix-darwin configuration.
	root(0, `mkdir /tmp/mac; cd /tmp/mac; printf '#!/bin/sh\necho Darwin\n' >uname
		printf '#!/bin/sh\n[ "$*" = "--get LocalHostName" ] && cat /tmp/mac/name\n' >scutil; chmod 755 uname scutil`)
	const onMac = ` >/tmp/mac/name; PATH=/tmp/mac:$PATH deploy-ssh `
	root(0, "echo Anns-Mac"+onMac+"list --local --json", `"Anns-Mac"`)
	root(2, "echo deployer"+onMac+"check --local", "not evaluated")
	root(2, "echo web"+onMac+"list --local", `called "web", and the flake's darwinConfigurations has no such name`)
}
