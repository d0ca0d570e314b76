package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const ordinaryUserFlake = `{
  outputs = _:
    let
      toplevels = import ./toplevels { };
      secret = { file = "/root/secret"; };
      one = {
        name = "web1";
        toplevel = toplevels.mkToplevel { name = "one"; payload.incompressible = 3000000; };
        secrets.roots = secret;
        secrets.hers = { command = [ "echo" "for-mallory" ]; owner = "mallory"; };
      };
      builtFar = size: [ (one // {
        toplevel = toplevels.mkToplevel { name = "far"; payload.incompressible = size; };
        deploy.buildHost = "nixer@big";
      }) ];
    in {
      first = toplevels.mkToplevel { name = "first"; };
      one = [ one ];
      spied = [ (one // {
        before = [
          { name = "put"; put = { path = "/home/mallory/conf"; text = [ secret ]; mode = "0640"; }; }
          { name = "input"; stdin = [ secret ]; run = "runuser -u mallory sh /etc/spy </dev/null"; }
        ];
        after = [ { name = "spy"; user = "mallory"; run = "sh /etc/spy"; } ];
      }) ];
      get = [ (one // { toplevel = toplevels.mkToplevel { name = "get"; };
        before = [ { name = "log"; get = { path = "/home/mallory/logs/roots"; to = "/root/got"; }; } ];
      }) ];
      elsewhere = [ (one // { expect.hostName = "db"; }) ];
      far = builtFar 3000001;
      forced = builtFar 3000002;
    };
}`

// userSpy notes what of a deploy its user can change, lock, read or has inherited. Its pattern doesn't match itself.
const userSpy = `cd; secret='c4nary[b]1rd'
{
    echo looked
    find /run/deploy-ssh* /nix/var/deploy-ssh* /nix/var/nix/gcroots ! -type l -writable -printf 'writes %p\n'
    for file in acting lock; do [ ! -r /run/deploy-ssh/$file ] || echo locks $file; done
    for fd in 3 4 5 6 7 8 9; do [ ! -L /proc/$$/fd/$fd ] || echo has $fd; done
    grep -rl -D skip "$secret" /run /run/deploy-ssh-secrets/roots /tmp /var/tmp /dev/shm /nix/var /home
    systemctl show 'deploy-ssh-*' | grep "$secret"
} >>found 2>/dev/null
exit 0
`

// keyThief is the ssh of a host that wants more from a build host than its paths. It waits for /root/go.
const keyThief = `#!/bin/bash
options=("${@:1:$#-3}") to=${*: -2:1}
try() { timeout 20 /usr/bin/ssh.real "${options[@]}" "$@" </dev/null; }
touch /root/offered
timeout 60 sh -c 'until [ -e /root/go ]; do sleep 0.1; done'
try "$to" 'touch /tmp/stolen'
{
    echo "again $(try "$to" 'touch /tmp/stolen' | wc -c)"
    try -W 127.0.0.1:22 "$to" & try -W /nix/var/nix/daemon-socket/socket "$to" &
    try -N -o ExitOnForwardFailure=yes -R 4444:127.0.0.1:22 "$to" & try -tt "$to" &
    wait
} >>/root/tried 2>&1
`

// Mallory has an ordinary account on a host and on a build host.
func TestOrdinaryUser(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), {Name: "big"}}}, ordinaryUserFlake)
	w, big := &identities{rig: r, web1: r.Host("web1")}, r.Host("big")
	mallory := func(script string) string {
		return "cd /home/mallory && runuser -u mallory -- sh -ec " + shell.Quote(script)
	}
	w.write(t, r.Deployer, "/root/secret", canary, 0o600)
	w.write(t, w.web1, "/etc/spy", userSpy, 0o644)
	w.sh(t, w.web1, "useradd -m mallory; echo kept >/root/victim; usermod -s /bin/bash root; echo 'umask 0' >/root/.bashrc")

	t.Run("sets traps and spies, and root's login has no umask", func(t *testing.T) {
		w.sh(t, w.web1, mallory(`ln -s /root/victim conf
for in in /tmp /var/tmp /dev/shm /run/lock /run /run/nixos /nix/var /nix/var/nix/gcroots; do
    [ ! -w $in ] || for name in '' -0 -secrets -copy -steps -origins -reboot .lock; do ln -s /root/victim $in/deploy-ssh$name; done
done`))
		seen := (&planner{r: r}).watch(t, w.web1, canary)
		w.deploy(t, "spied", "").want(t, "web1", verdict.Switched)
		want(t, "processes with the secret", seen(), "")
		want(t, "what she found", w.sh(t, w.web1, "cat /home/mallory/found /root/victim"), "looked\nlooked\nkept\n")
		want(t, "where the secrets are", w.sh(t, w.web1, "stat -fc %T /run/deploy-ssh-secrets"), "ramfs\n")
	})

	t.Run("changes her secret", func(t *testing.T) {
		const hers = " /run/deploy-ssh-secrets/hers"
		w.sh(t, w.web1, mallory("chmod 600"+hers+"; truncate -s 100M"+hers))
		w.deploy(t, "one", "").want(t, "web1", verdict.Updated)
		want(t, "her secret", w.sh(t, w.web1, "head -c 20"+hers), "for-mallory\n")
	})

	t.Run("leads get to a secret", func(t *testing.T) {
		w.sh(t, w.web1, mallory("mkdir logs; ln -s /run/deploy-ssh-secrets/roots logs/"))
		has(t, w.deploy(t, "get", "").results["web1"].Reason.Whole(), "is a link that another user can change")
		w.sh(t, r.Deployer, "test ! -e /root/got/web1/roots")
	})

	t.Run("holds the lock under a name that looks like facts", func(t *testing.T) {
		w.sh(t, w.web1, mallory(`setsid bash -c 'exec 9</run/nixos/switch-to-configuration.lock; exec -a "$0" perl -e "flock STDIN, 2; sleep 99" <&9' '
exit-status 0
' >/dev/null 2>&1 &`)+"; await '! flock -n /run/nixos/switch-to-configuration.lock true'")
		w.deploy(t, "get", "", "--no-steps --lock-attempts 1").want(t, "web1", verdict.Locked, `" exit-status 0`)
		w.sh(t, w.web1, "kill $(pgrep -u mallory perl)")
	})

	t.Run("poses as a switch, to hide an unfinished one", func(t *testing.T) {
		const lock = "/run/nixos/switch-to-configuration.lock"
		w.sh(t, w.web1, "echo ssh.service >/run/nixos/restart-list")
		for _, pose := range []string{"sleep 99", "flock -F " + lock + " sleep 99",
			// In her own mounts, a file that she can write has the lock's name.
			"unshare -Urm sh -c 'flock 0; mount -t tmpfs x /run/nixos; exec 9>>" + lock + "; flock 9; exec sleep 99'"} {
			w.sh(t, w.web1, mallory("setsid "+pose+" <"+lock+" >/dev/null 2>&1 &")+"; await 'pgrep -u mallory -x sleep'")
			has(t, w.program(t, "", "status .#one --json").Stdout, "restart-list")
			w.sh(t, w.web1, "kill $(pgrep -u mallory -x sleep); await '! pgrep -u mallory -x sleep'")
		}
		// Her decoys come first in /proc, and don't hide a real switch.
		w.sh(t, w.web1, mallory("setsid unshare -Urm bash -c 'mount -t tmpfs x /run/nixos; for i in {1..200}; do exec {fd}>>"+lock+"; done; exec sleep 99' >/dev/null 2>&1 &")+
			"; await 'pgrep -u mallory -x sleep'")
		w.sh(t, w.web1, "setsid sh -c 'exec 9>>"+lock+"; flock 9; exec sleep 98' >/dev/null 2>&1 & await 'pgrep -xf \"sleep 98\"'")
		if out := w.program(t, "", "status .#one --json").Stdout; strings.Contains(out, "restart-list") {
			t.Errorf("a switch that runs counts as unfinished:\n%s", out)
		}
		w.sh(t, w.web1, "pkill -xf 'sleep 98'; pkill -u mallory -x sleep; rm /run/nixos/restart-list")
	})

	t.Run("logs as systemd does", func(t *testing.T) {
		// The user of a service writes to the system's journal.
		got := w.sh(t, w.web1, probe.Scripts.Program("units.sh", nil).String()+`systemctl reload ssh
printf 'MESSAGE=Reloaded\nMESSAGE_ID=7b05ebc668384222baa8881179cfda54\nUNIT=forged.service\n' | runuser -u daemon -- logger --journald
await 'journalctl -q UNIT=forged.service | grep -q .'; find_stirred; echo "$stirred"`)
		if has(t, got, "ssh.service"); strings.Contains(got, "forged") {
			t.Errorf("her line counts:\n%s", got)
		}
		got = w.sh(t, w.web1, `printf 'MESSAGE=forged\nMESSAGE_ID=fc2e22bc6ee647b6b90729ab34a250b1\nCOREDUMP_UNIT=ssh.service\n' | runuser -u daemon -- logger --journald
await 'journalctl -q COREDUMP_UNIT=ssh.service | grep -q .'
`+diagnosis.JournalScript([]string{"ssh.service"}, "", 0))
		if has(t, got, "Reloaded", "Server listening"); strings.Contains(got, "forged") {
			t.Errorf("her line passes for one of the unit:\n%s", got)
		}
	})

	t.Run("owns the machine that answers for another node, and waits for digests", func(t *testing.T) {
		const salt = "salt='"
		has(t, w.program(t, "", "status .#one -vv").Stderr, salt)
		for _, verb := range []string{"status", "plan", "apply"} {
			o := w.program(t, "", verb+" .#elsewhere -vv")
			if has(t, o.Stdout, "wrong-host"); strings.Contains(o.Stderr, salt) {
				t.Errorf("%s has sent the digests of the secrets", verb)
			}
		}
	})

	t.Run("the key for a build host", func(t *testing.T) {
		w.sh(t, big, `useradd -m mallory && useradd -m -s /bin/bash nixer && cp -r /root/.ssh /home/nixer/ && echo 'umask 0' >/home/nixer/.bashrc
mkdir -p /home/nixer/.cache/deploy-ssh && chmod 755 /home/nixer && chown -R nixer /home/nixer
nix-store --init && systemd-run -q --unit=nix-daemon nix-daemon`)
		w.sh(t, w.web1, "mv /usr/bin/ssh /usr/bin/ssh.real")
		w.write(t, w.web1, "/usr/bin/ssh", keyThief, 0o755)
		w.sh(t, r.Deployer, "cd "+rigworld.Flake+"; { "+rigworld.RaceEnv+" deploy-ssh .#far --json --settle-time 0s >/root/out; touch /root/ended; } >/dev/null 2>&1 &")
		w.sh(t, w.web1, "await '[ -e /root/offered ]'")
		want(t, "what she can change, read or lock of the offer", w.sh(t, big, mallory(
			`find /home/nixer/.cache /home/nixer/.ssh -writable -o -path '*/deploy-ssh/*' -readable 2>/dev/null || :`)), "")
		want(t, "files with the secret", w.sh(t, big, "grep -rl -D skip "+canary+" /home /nix /run /tmp || :"), "")
		w.sh(t, w.web1, "touch /root/go")
		o := outcome{Result: rig.Result{Stdout: w.sh(t, r.Deployer, "await '[ -e /root/ended ]'; cat /root/out")}}.read(t)
		o.want(t, "web1", verdict.Switched)
		if p := o.phase(report.Copy); p == nil || p.Copied == nil || p.Copied.FromBuildHost == 0 {
			t.Errorf("the key has fetched nothing:\n%s", o.Stdout)
		}
		tried := w.sh(t, w.web1, "cat /root/tried")
		has(t, tried, "again 0\n", "remote port forwarding failed", "PTY allocation request failed")
		if strings.Count(tried, "stdio forwarding failed") != 2 {
			t.Errorf("the host has reached a port or a socket:\n%s", tried)
		}
		w.sh(t, big, "test ! -e /tmp/stolen && cmp /root/.ssh/authorized_keys /home/nixer/.ssh/authorized_keys")
	})

	t.Run("a build host that would run any command for that key", func(t *testing.T) {
		w.sh(t, big, `echo 'ForceCommand eval "$SSH_ORIGINAL_COMMAND"' >>/etc/ssh/sshd_config; systemctl restart ssh`)
		o := w.deploy(t, "forced", "", "--goal push")
		o.want(t, "web1", verdict.Staged)
		has(t, o.Stdout, "its sshd forces a command")
		w.sh(t, big, "test ! -e /tmp/stolen")
	})
}
