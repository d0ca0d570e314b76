package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Each of these systems runs a command whose effect outlives a switch back.
const leftoversFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      node = name: command: [ {
        name = "web1";
        toplevel = mkToplevel {
          inherit name;
          units."change.service" = {
            wantedBy = [ "multi-user.target" ];
            text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -ec '${command}'\n";
          };
        };
      } ];
      filter = rule: "iptables ${rule}; ip6tables ${rule}";
      # While systemd still tries to start sshd, the deploy's own check would restore the files before the rollback can.
      failSSHD = "systemctl --no-block restart ssh; /usr/local/bin/await \"systemctl show -P SubState ssh | grep -qx failed\"";
    in
    { first = mkToplevel { name = "first"; }; } // builtins.mapAttrs node {
      good = "true";
      next = "echo token >/etc/nix/later.conf";
      input = "${filter "-I INPUT -p tcp --dport 22 --syn -j REJECT"}; ${filter "-N f2b"}; ${filter "-A INPUT -j f2b"}; iptables -A INPUT -s 192.0.2.9 -j DROP";
      policy = filter "-P OUTPUT DROP";
      nft = "nft -f /root/rules.nft";
      route = "for f in -4 -6; do ip $f rule add pref 7 fwmark 1 unreachable; ip $f rule add pref 9 ipproto tcp sport 22 blackhole; done";
      files = "chown nobody /root/.ssh /etc/ssh; chmod 644 /etc/ssh/ssh_host_*_key; ${failSSHD}";
      openKey = "chmod 644 /etc/ssh/ssh_host_*_key";
      lostKey = "chmod 644 /etc/ssh/ssh_host_ed25519_key; systemctl restart ssh";
      reloadsKey = "chmod 644 /etc/ssh/ssh_host_ed25519_key; systemctl reload ssh";
      badSetting = "echo Nonsense yes >/etc/ssh/sshd_config.d/bad.conf";
      full = "mount -o remount,size=64M /run; systemctl stop ssh; ! cat /dev/zero >/run/filler";
      keys = "cd /home/ann/.ssh; mv authorized_keys away";
    };
}
`

func newLeftoversWorld(t *testing.T, packages ...string) rescueWorld {
	t.Helper()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, leftoversFlake)
	if len(packages) > 0 {
		if err := r.Host("web1").Install(t.Context(), packages...); err != nil {
			t.Fatal(err)
		}
	}
	w := rescueWorld{r, rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web1"), "/")}
	w.run(0, "deploy-ssh apply .#good --settle-time 0")
	return w
}

func TestWayInIsRestored(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newLeftoversWorld(t, "iptables", "nftables")
	w.web(0, `printf 'table inet own {\nchain in {\ntype filter hook input priority 0\ntcp dport 22 tcp flags syn reject\n}\n}\n' >/root/rules.nft`)
	// ssh picks IPv6, so the rules for IPv4 stay until a check removes them.
	for _, tt := range []struct{ system, says, check string }{
		{"input", "undid the ip6tables rule -A INPUT -p tcp", "ip6tables -C INPUT -j f2b && iptables -D INPUT -p tcp --dport 22 --syn -j REJECT && iptables -C INPUT -s 192.0.2.9 -j DROP"},
		{"policy", "undid the ip6tables rule -P OUTPUT DROP", "ip6tables -S | grep 'OUTPUT ACCEPT' && iptables -S | grep 'OUTPUT DROP' && iptables -P OUTPUT ACCEPT"},
		{"nft", "undid the nft rule tcp dport 22", "nft list chain inet own in"},
		{"route", "removed the routing rule 9", "ip -4 rule | grep fwmark && ip -6 rule | grep fwmark"},
		{"files", "mode 0600 of /etc/ssh/ssh_host_ed25519_key", "test -O /etc/ssh -a -O /root/.ssh"},
		{"full", "enlarged /run", "test -s /run/filler"},
	} {
		t.Log(tt.system)
		w.run(1, impatientApply(tt.system), `"verdict":"rolled-back"`, tt.says)
		w.run(0, "deploy-ssh ssh .#good web1 -- readlink /run/current-system", "system-good")
		w.web(0, tt.check)
	}
	w.web(0, "! grep 'Broken pipe' /run/deploy-ssh/*/back.log")
}

// The running sshd lets us in after all of these but lostKey and reloadsKey.
func TestSSHDThatCannotStartAgain(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newLeftoversWorld(t)
	const apply = "deploy-ssh apply --settle-time 0 --json .#"
	w.run(1, apply+"openKey --accept-degraded", `"verdict":"activation-failed"`, "are too open", "restored the owner and mode of /etc/ssh/ssh_host_")
	w.web(0, "systemctl restart ssh")
	w.run(1, apply+"openKey", `"verdict":"activation-failed"`, "are too open")
	w.run(0, apply+"next")

	// This sshd has started without the only key that we know.
	for _, system := range []string{"lostKey", "reloadsKey"} {
		w.run(1, apply+system, `"verdict":"activation-failed"`, "restored the owner and mode of /etc/ssh/ssh_host_ed25519_key")
		w.run(0, apply+"next")
	}

	w.run(1, apply+"badSetting", `"verdict":"rolled-back"`, "Bad configuration option: Nonsense", "old system runs again, but sshd still can't start")
	w.run(0, apply+"good", "sshd still can't start")
}

func TestLastWayIn(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newLeftoversWorld(t)
	w.web(0, "useradd -m -p '*' ann; cp -r /root/.ssh ~ann; chown -R ann ~ann; echo 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ann")
	const asAnn = `export DEPLOY_SSH_NODES='{"defaults":{"user":"ann","elevate":"sudo"}}'; `
	answers := onScreen("waiting for the host to roll back") + "; " + onScreen("Open a root shell?") + `; printf 'y\r'; ` + onScreen("# ") +
		`; printf 'cd /home/ann/.ssh; mv away authorized_keys; echo I am $(id -un); exit\r'`
	w.run(1, asAnn+inTerminal("apply .#keys --settle-time 0 --confirm-timeout 5s", answers),
		"no-login", `(?s)work again.*authorized_keys is gone`, "A reboot starts the previous system", "I am root", "Logins to web1 work again")

	t.Log("a rollback needs no nix.conf")
	w.run(0, "deploy-ssh apply .#next --settle-time 0")
	w.web(0, "echo 'include later.conf' >>/etc/nix/nix.conf; ! nix-store --version")
	w.run(0, "deploy-ssh rollback .#good web1 --settle-time 0")
	w.web(0, "readlink -f /nix/var/nix/profiles/system", "system-good")
}
