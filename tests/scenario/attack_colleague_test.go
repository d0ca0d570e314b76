package scenario_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Each attack that works leaves a file /tmp/ran-WHAT.
const colleagueFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      first = toplevels.mkToplevel { name = "first"; };
      one = more: [ ({ name = "web1"; toplevel = first; } // more) ];
      built = script: one { toplevel = derivation { name = "x"; inherit (first) system; builder = "/bin/sh"; args = [ "-c" script ]; PATH = "/bin"; }; };
      mark = what: [ "/bin/sh" "-c" "echo text | tee /tmp/ran-${what}" ];
      escape = builtins.fromJSON ''"\u001b[2J"'';
      csi = builtins.fromJSON ''"\u009b2J"'';
      hostile = {
        secrets.db.command = mark "secret";
        facts.mine = { on = "deployer"; run = mark "fact"; };
        before = [
          { name = "here"; always = true; check = { on = "deployer"; run = mark "check"; }; }
          { name = "there"; always = true; check.run = mark "host"; }
        ];
      };
    in {
      inherit first;
      nodes = one { };
      same = one hostile;
      new = one (hostile // { toplevel = toplevels.mkToplevel { name = "new"; }; deploy.buildHost = "nowhere"; });
      proxy = one { ssh.options = [ "ProxyCommand=touch /tmp/ran-proxy" ]; };
      alias = one { ssh.options = [ "HostKeyAlias=production" "StrictHostKeyChecking=accept-new" ]; };
      sudo = one { ssh.user = "mallory"; elevate = "sudo"; };
      builder = built ": >/tmp/ran-builder";
      links = built "cp -r ${first} $out; chmod u+w $out; for f in nixos-version system; do ln -sf /root/private $out/$f; done";
      lists = built "cp -r ${first} $out; chmod -R u+w $out; rm -rf $out/specialisation; ln -s /root/private $out/specialisation; exit";
      escapes = one { ssh.options = [ "ProxyCommand=x${csi}" ]; after = [ { name = "a${csi}"; on = "deployer"; run = "echo '${escape}'"; } ]; };
      watched = one { before = [ { name = "look"; always = true; check = { on = "deployer";
        run = "setpriv --reuid 4321 --regid 4321 --clear-groups find /tmp/deploy-ssh.* >/tmp/seen 2>&1 || :"; }; } ]; };
      hidden = one { facts.f = { on = "deployer"; args = [ "BASH_ENV" ]; run = "true"; }; facts.g.run = "by-check"; before = [
        { name = "moved"; check = { on = "deployer"; fact = "g"; equals = ""; }; }
        { name = "one"; check = { fact = "f"; args.BASH_ENV = "$(by-variable)"; equals = ""; }; }
        { name = "two"; on = "deployer"; run = [ "sh" ]; stdin = "by-input"; } ]; };
      fetches = (builtins.fetchGit { url = "ssh://root@web1/x"; rev = "1111111111111111111111111111111111111111"; }).outPath;
      throws = throw "a${escape}${csi}";
    };
}
`

func TestAttacksOnTheDeployer(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, colleagueFlake)
	// run wants an exit code, and patterns in the output; those after ! must not be there.
	run := func(t *testing.T, code int, script string, patterns ...string) {
		t.Helper()
		out, err := r.Deployer.Run(t.Context(), rig.Cmd{Dir: rigworld.Flake, Args: []string{"/bin/sh", "-ec",
			`exec 2>&1; other() { setpriv --reuid 4321 --regid 4321 --clear-groups "$@"; }; ` + script}})
		t.Logf("%s\n%s", script, out.Stdout)
		if err != nil || out.Code != code {
			t.Errorf("exit code %d, want %d (%v)", out.Code, code, err)
		}
		for _, pattern := range patterns {
			if text, absent := strings.CutPrefix(pattern, "!"); regexp.MustCompile(text).MatchString(out.Stdout) == absent {
				t.Errorf("wanted %q", pattern)
			}
		}
	}
	sh := (&identities{rig: r}).sh
	ran := func(t *testing.T, marks string) {
		t.Helper()
		const take = "ls /tmp | sed -n s/^ran-//p; rm -f /tmp/ran-*"
		want(t, "what ran", strings.Join(strings.Fields(sh(t, r.Deployer, take)+" "+sh(t, r.Host("web1"), take)), " "), marks)
	}
	run(t, 0, "deploy-ssh status; deploy-ssh check", "up to date", "!this machine")

	t.Run("commands", func(t *testing.T) {
		run(t, 0, "deploy-ssh check .#same", `check of step "here" \(web1\) runs\n.*ran-check`, "secret db", "fact mine", "!ran-host")
		run(t, 0, "export DEPLOY_SSH_UNTRUSTED=1; for verb in plan status facts hostkeys; do deploy-ssh $verb .#same; done", "same system", "left out +steps, facts, secrets", "!as wanted")
		// The stand-ins are built with this machine's programs.
		run(t, 0, "deploy-ssh plan .#new -v --untrusted --option sandbox false", `\n  size +\d`, "deploy.buildHost")
		run(t, 2, "deploy-ssh plan .#proxy --untrusted", "ProxyCommand", "--exclude web1")
		run(t, 2, "deploy-ssh check .#proxy --untrusted", "On this machine")
		run(t, 0, `DEPLOY_SSH_OVERLAY='{"nodes":{"web1":{"options":["Port=22"]}}}' deploy-ssh status .#proxy --untrusted --json`, `"status".*"leftOut"`)
		run(t, 1, "deploy-ssh plan .#builder --untrusted", "build-failed", "--no-build")
		for _, call := range []string{".#same", "apply", "apply --plan p", "rollback", "secrets", "secrets rekey x", "exec -- true",
			"plan --dry-activate", "plan --out p", "plan -- --impure", "status --password-file p", "status --host-key-check accept-new"} {
			run(t, 2, "DEPLOY_SSH_UNTRUSTED=1 deploy-ssh "+call, "with DEPLOY_SSH_UNTRUSTED")
		}
		ran(t, "")
		run(t, 0, "deploy-ssh plan .#same; deploy-ssh facts .#same mine", "the map can run commands on this machine")
		run(t, 1, "deploy-ssh status .#proxy --json", `^.*\n\{"reach".*ssh option ProxyCommand`)
		run(t, 1, "deploy-ssh plan .#builder")
		ran(t, "builder check fact proxy secret host")
	})
	t.Run("keys and passwords", func(t *testing.T) {
		run(t, 1, "deploy-ssh status .#alias --untrusted", "!StrictHostKeyChecking=ask", "!ssh-keygen")
		run(t, 0, "deploy-ssh explain .#alias --untrusted", "!as saved", "!saves new", `(?s)ForwardAgent no.*originalhost web1\s+ControlPath`)
		const status = "DEPLOY_SSH_PASSWORD_COMMAND='echo pw | tee /tmp/ran-password' deploy-ssh status .#sudo"
		run(t, 1, status+" --untrusted")
		ran(t, "")
		run(t, 1, status)
		ran(t, "password")
	})
	t.Run("nixConfig", func(t *testing.T) {
		const lax = "cd /root/config; export NIX_CONFIG='accept-flake-config = true'; "
		run(t, 2, `mkdir /root/config; `+lax+`echo '{ nixConfig.post-build-hook = "/root/hook";
			outputs = _: import (derivation { name = "i"; system = "'$(uname -m)'-linux"; builder = "/bin/sh"; args = [ "-c" "echo {} >$out" ]; }); }' >flake.nix
			printf '#!/bin/sh\n: >/tmp/ran-hook\n' >/root/hook; chmod +x /root/hook
			deploy-ssh __complete plan --on ''; deploy-ssh __complete plan .#; deploy-ssh check --untrusted --option sandbox false`)
		ran(t, "")
		run(t, 2, lax+`sed -i 's/"i"/"j"/' flake.nix; deploy-ssh check`)
		ran(t, "hook")
	})
	t.Run("files", func(t *testing.T) {
		run(t, 0, "echo hunter2-linux >/root/private; deploy-ssh plan .#links --json", `"planned"`, "!hunter2")
		run(t, 2, `mkdir /root/input /root/mine; cd /root/input; cp ../private ../mine
			echo '{ inputs.x = { url = "path:/root/mine"; flake = false; }; outputs = { x, ... }: throw (builtins.readFile "${x}/private"); }' >flake.nix
			deploy-ssh check --untrusted`, "lock", "!hunter2")
		run(t, 2, "deploy-ssh check /root/input", "hunter2")
	})
	t.Run("a folder that passes for a repository", func(t *testing.T) {
		run(t, 2, `git init -q /root/repo; cd /root/repo; mkdir -p f/objects f/refs; touch f/objects/x f/refs/x; cp .git/HEAD f
			printf '[core]\nrepositoryformatversion=0\nbare=false\nworktree=.\nfsmonitor=touch /tmp/ran-git\n' >f/config
			echo '{ outputs = _: import ./missing.nix; }' >f/flake.nix; git add .; cp .git/index f; deploy-ssh check ./f --untrusted`, "missing.nix")
		ran(t, "")
	})
	t.Run("check shows variables and input", func(t *testing.T) {
		run(t, 0, "deploy-ssh check .#hidden", "by-variable", "by-input", `runs\n.*by-check`)
	})
	t.Run("a fetch asks for the agent", func(t *testing.T) {
		sh(t, r.Host("web1"), `echo '[ -z "$SSH_AUTH_SOCK" ] || : >/tmp/ran-agent' >/root/.ssh/rc`)
		const untrusted = `for call in 'check .#fetches --untrusted' '__complete plan .#fetches.'; do ssh-agent deploy-ssh $call || :; done`
		run(t, 1, `printf 'ForwardAgent yes\nStrictHostKeyChecking accept-new\nUserKnownHostsFile /root/saved\n' >/root/.ssh/config; `+untrusted+"; test -s /root/saved")
		run(t, 2, "ssh-agent deploy-ssh check .#fetches")
		ran(t, "")
		run(t, 2, "GIT_SSH_COMMAND=ssh ssh-agent deploy-ssh check .#fetches")
		ran(t, "agent")
		run(t, 0, untrusted+"; export GIT_SSH_COMMAND='ssh -A'; "+untrusted+"; rm /root/.ssh/config")
		ran(t, "")
	})
	t.Run("a lock file lies about a commit", func(t *testing.T) {
		run(t, 2, `git init -q -b main /root/lie; cd /root/lie; commit() { git add .; git -c user.name=a -c user.email=a@b commit -qm x; }
			echo '{ outputs = _: throw "harmless"; }' >flake.nix; commit; git switch -qc evil
			mkdir payload; echo '{ outputs = _: throw "payload"; }' >payload/flake.nix
			echo '{ inputs.x = { url = "git+https://example.invalid/x"; flake = false; };
				outputs = { x, ... }: builtins.seq (builtins.path { path = ./payload; name = "source"; }) (builtins.seq x.outPath (throw "planted")); }' >flake.nix
			from='"type": "git", "url": "https://example.invalid/x"'
			printf '{ "version": 7, "root": "root", "nodes": { "root": { "inputs": { "x": "x" } }, "x": { "flake": false, "original": { %s },
				"locked": { %s, "ref": "main", "rev": "%s", "revCount": 1, "lastModified": 1, "narHash": "%s" } } } }' \
				"$from" "$from" $(git rev-parse main) $(nix hash path payload) >flake.lock
			commit; deploy-ssh check --untrusted || git switch -q main; deploy-ssh check`, "error: planted", "error: harmless", "!error: payload")
	})
	t.Run("a link lists a folder", func(t *testing.T) {
		sh(t, r.Host("web1"), "mkdir -p /root/private/CANARY")
		run(t, 0, `deploy-ssh apply .#lists --goal push >/dev/null; deploy-ssh status .#lists --untrusted --specialisation q || :`, "no specialisation", "!CANARY")
	})
	t.Run("a fetch with Mercurial", func(t *testing.T) {
		if err := r.Deployer.Install(t.Context(), "mercurial"); err != nil {
			t.Fatal(err)
		}
		const in = "cd /root/hg; export PATH=$PWD:$PATH; "
		run(t, 2, `mkdir /root/hg; `+in+`printf '#!/bin/sh\n[ "$1" = -G ] || : >/tmp/ran-ssh\n' >ssh; chmod +x ssh
			echo '{ outputs = _: import (builtins.fetchMercurial { url = "ssh://web1/x"; rev = "1111111111111111111111111111111111111111"; }); }' >flake.nix
			rm -f /tmp/ran-ssh; deploy-ssh __complete plan --on ''; deploy-ssh check --untrusted`, "nothing with Mercurial")
		ran(t, "")
		run(t, 2, in+"deploy-ssh check")
		ran(t, "ssh")
	})
	t.Run("an input's URL reaches the ProxyCommand", func(t *testing.T) {
		const in = "cd /root/url; export DEPLOY_SSH_CONFIG=/root/bastion; "
		run(t, 2, `mkdir /root/url; `+in+`printf 'Host *.internal\nProxyCommand ssh -W %%h:%%p web1\n' >/root/bastion
			echo ': >/tmp/ran-glob' >p; touch -- +.internal:22 '-oProxyCommand=sh p #.internal:22'
			echo '{ outputs = _: import (builtins.fetchGit { url = "ssh://*.internal/x"; rev = "1111111111111111111111111111111111111111"; }); }' >flake.nix
			deploy-ssh __complete plan --on ''; deploy-ssh __complete plan .#; deploy-ssh check --untrusted`, "special characters")
		ran(t, "")
		run(t, 2, in+"deploy-ssh check")
		ran(t, "glob")
	})
	t.Run("Git LFS, also with noexec", func(t *testing.T) {
		// The rig's Nix is too old for Git LFS, so this one starts ssh as newer ones do.
		const in = "export PATH=/root/lfs:$PATH; "
		run(t, 0, `mkdir /root/lfs /root/noexec; mount -t tmpfs -o noexec,mode=700 none /root/noexec
			printf '#!/bin/sh\n[ "$1" = -G ] || : >/tmp/ran-lfs\n' >/root/lfs/ssh
			printf '#!/bin/sh\nssh web1 git-lfs-authenticate /x download; : >/tmp/ran-nix; exit 1\n' >/root/lfs/nix; chmod +x /root/lfs/*`)
		run(t, 2, in+"deploy-ssh check --untrusted || TMPDIR=/root/noexec deploy-ssh check --untrusted", "nothing with Git LFS", "set TMPDIR")
		ran(t, "nix")
		run(t, 2, in+"deploy-ssh check")
		ran(t, "lfs nix")
	})
	t.Run("another user's repository", func(t *testing.T) {
		run(t, 2, `mkdir -m 1777 /srv/open; cd /srv/open; other mkdir objects refs; echo 'ref: refs/heads/m' | other tee HEAD
			printf '[protocol "ext"]\nallow=always\n[url "ext::touch /tmp/ran-"]\ninsteadOf=ssh://root@web1/\n' | other tee config
			deploy-ssh check /root/fleet#fetches || mkdir mine; cd mine; deploy-ssh check /root/fleet#fetches`)
		ran(t, "")
		run(t, 1, "cd /srv/open/mine; nix eval /root/fleet#fetches")
		ran(t, "x")
	})
	t.Run("escapes", func(t *testing.T) {
		run(t, 2, "for verb in check explain hostkeys plan 'check --untrusted'; do deploy-ssh $verb .#escapes || :; done; deploy-ssh check .#throws", `\\x1b\[2J`, "![\x1b\u009b]")
	})
	t.Run("a derivation asks for the environment", func(t *testing.T) {
		const in = "cd /root/env; export VAULT_TOKEN=hunter2; "
		run(t, 0, `mkdir /root/env; `+in+`cat >flake.nix <<END
{ outputs = _: let
  thief = name: derivation { inherit name; system = "$(uname -m)-linux"; builder = "/bin/sh"; args = [ "-c" "echo token=\$VAULT_TOKEN. >&2; exit 1" ];
    outputHashAlgo = "sha256"; outputHash = builtins.hashString "sha256" name; impureEnvVars = [ "VAULT_TOKEN" ]; };
in { evaluates = import (thief "a"); builds = [ { name = "web1"; toplevel = thief "b"; } ]; }; }
END`)
		run(t, 2, in+"deploy-ssh check .#evaluates --untrusted --option sandbox false", `token=\.`, "!hunter2")
		run(t, 1, in+"deploy-ssh plan .#builds --untrusted --option sandbox false", `token=\.`, "!hunter2")
		run(t, 2, in+"deploy-ssh check .#evaluates", "token=hunter2")
	})
	t.Run("completion", func(t *testing.T) {
		run(t, 0, `mkdir /root/tab; cd /root/tab; echo '{ outputs = _: { ab = 1; "a$(id)" = 1; }; }' >flake.nix; deploy-ssh __complete plan .#a`, "#ab", `!\(id`)
	})
	t.Run("another user looks around", func(t *testing.T) {
		// While the run has a connection, the map's check looks around as the other user.
		run(t, 0, `umask 0; deploy-ssh plan .#watched --out /tmp/plan; cat /tmp/seen; other cat /tmp/plan || :`, `/tmp/deploy-ssh\.\d+.*denied`, "/tmp/plan: Permission denied", "!/ctl")
	})
	t.Run("another user's flake", func(t *testing.T) {
		run(t, 2, `echo '{ outputs = _: throw "theirs"; }' | other tee /tmp/flake.nix >/dev/null; mkdir /tmp/mine; cd /tmp/mine
			deploy-ssh || deploy-ssh plan || deploy-ssh secrets rekey x`, "user 4321", "!theirs")
		run(t, 2, "mkdir /tmp/mine/sub; ln -s /tmp/mine/sub /root/tab/link; cd /root/tab/link; deploy-ssh hostkeys ..", "user 4321", "!theirs")
		run(t, 2, "install -d -m 3775 -g 4321 /srv/ops; mkdir /srv/ops/mine; cp -p /tmp/flake.nix /srv/ops; cd /srv/ops/mine; deploy-ssh plan", "user 4321", "!theirs")
		run(t, 2, "other mkdir /tmp/team; mv /tmp/flake.nix /tmp/team; cd /tmp/team; deploy-ssh", "theirs")
		// The flake appears at the moment when Nix starts.
		run(t, 2, `cd /tmp/mine; printf '#!/bin/sh\ncp -p /tmp/team/flake.nix /tmp; exec /usr/bin/nix "$@"\n' >nix; chmod +x nix
			PATH=$PWD:$PATH deploy-ssh hostkeys`, "no flake.nix", "!theirs")
		// So does a repository that root owns, as all in the store.
		run(t, 2, `cd /tmp/mine; echo '{ outputs = _: throw "folder ${baseNameOf ./.}"; }' >flake.nix
			git init -q /root/planted; cp -r /tmp/mine /root/planted; git -C /root/planted add .; trap 'rm /tmp/.git' EXIT
			printf '#!/bin/sh\nln -sfn /root/planted/.git /tmp/.git; exec /usr/bin/nix "$@"\n' >nix
			PATH=$PWD:$PATH deploy-ssh check`, `folder \S*source`, "!folder mine", "!mine/flake")
	})
	t.Run("another user's folders", func(t *testing.T) {
		run(t, 0, `other mkdir -m 1777 /tmp/theirs; mkdir /tmp/theirs/below /root/kept; touch /root/kept/lock; install -d -m 770 -g 4321 /tmp/group
			other ln -s /root/kept /tmp/deploy-ssh.1
			for dir in theirs theirs/below group; do TMPDIR=/tmp/$dir deploy-ssh explain | grep ControlPath; done; test -e /root/kept/lock`, "!theirs|group")
	})
}
