package scenario_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// everydayFlake has two hosts that answer and one that doesn't. Each version has its own kernel, and a megabyte of its own.
const everydayFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      version = builtins.readFile ./version;
      system = toplevels.mkToplevel {
        name = "web"; kernel = "6.12.${version}"; etc.motd = "version ${version}\n";
        loader = if version == "7" then "grub" else "systemd-boot";
        etc.ballast.source = derivation {
          name = "ballast-${version}"; system = "PLATFORM"; builder = "/bin/dash";
          args = [ "-c" "/usr/bin/head -c 1000000 /dev/zero >$out" ];
        };
        units."app.service" = {
          wantedBy = [ "multi-user.target" ];
          text = "[Service]\nExecStart=/bin/sh -c 'echo started version ${version}; exec sleep infinity'\n";
        };
      };
      node = host: { inherit host; toplevel = system; tags = [ "eu" ]; };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      nodes = {
        rollout.ask = true;
        defaults.deploy.settleTime = "0s";
        web1 = node "web1";
        web2 = node "web2" // { after = [ { name = "waits"; run = "touch /run/waiting; while [ -e /run/wait ]; do sleep 0.1; done"; } ]; };
        down = node "web1" // { ssh.port = 1; };
      };
    };
}`

type runner = func(code int, script string, patterns ...string) string

// everyday runs commands in a terminal of 80 columns.
type everyday struct{ r *rig.Rig }

func (w everyday) hosts(t *testing.T) (deployer, web1, web2 runner) {
	return rigworld.Script(t, w.r.Deployer, rigworld.Flake), rigworld.Script(t, w.r.Host("web1"), "/"), rigworld.Script(t, w.r.Host("web2"), "/")
}

// inTerminal is a script that runs deploy-ssh. What the script types prints is the terminal's input.
func inTerminal(args, types string) string {
	call := shell.Line("stty cols 80 rows 24; CI= TERM=dumb exec env --default-signal=INT deploy-ssh " + args)
	return "rm -f /root/screen; { " + types + "; await 'grep -q \"^Script done\" /root/screen' >&2; } | script -efc " + call + " /root/screen"
}

// onScreen is a command that waits for a text on the terminal, or for the end of the program.
func onScreen(text string) string {
	return "await " + shell.Line("grep -qF -e 'Script done' -e "+shell.Line(text)+" /root/screen") + " >&2"
}

func TestEverydayCommands(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	flake := strings.Replace(everydayFlake, "PLATFORM", nixtest.Platform(), 1)
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), rigworld.Target("web2", 22)}}, flake)
	w := everyday{r}
	deployer, _, _ := w.hosts(t)
	deployer(0, "git init -q; git config user.name Ann; git config user.email ann@example.org")
	commit := func(version int) {
		deployer(0, fmt.Sprintf("printf %d >version; git add .; git commit -qm 'version %[1]d'", version))
	}
	commit(2)
	deployer(1, inTerminal("apply", onScreen("[y/N]")+"; echo y"), `Rollout: one at a time, starting with web1; a failure doesn't stop the rest\.\s+Deploy`)
	for version := 3; version <= 5; version++ {
		commit(version)
		deployer(0, "deploy-ssh apply web1 -y")
	}
	t.Run("logs", w.logs)
	t.Run("history", w.history)
	t.Run("diff", w.diff)
	t.Run("gc beside a deploy", w.gcBesideADeploy)
	t.Run("gc", w.gc)
	t.Run("gc with an entry for one boot", w.gcWithAnEntryForOneBoot)
}

func (w everyday) logs(t *testing.T) {
	deployer, web1, web2 := w.hosts(t)
	deployer(1, inTerminal("logs @eu app -n 3", ":"), `web1 \| .*started version 5`, `web2 \| .*started version 2`, `down: unreachable`, `2 of 3 nodes read`)
	deployer(2, "deploy-ssh logs wbe1 app", "web1")
	if out := deployer(0, "deploy-ssh logs web1 app --since deploy", "started version 5"); strings.Contains(out, "started version 3") {
		t.Errorf("since the last deploy:\n%s", out)
	}
	deployer(0, "deploy-ssh logs web1 web2 'ap*' -o cat -g 'version 2' --json", `"node":"web1".*"text":"started version 2"`, `"node":"web2".*"text":"started version 2"`)
	deployer(0, "{ deploy-ssh logs web1 -f && echo ended >&2; } | true", "^ended\n$")

	// The login of web2 is cut. A line that web1 logs afterwards must still arrive.
	const logLine = `deploy-ssh exec web1 -- logger -t app 'a later line' >/dev/null 2>&1`
	types := onScreen("web1 | ") + "; " + onScreen("web2 | ") + "; touch /root/following; " + onScreen("web2: lost") + "; " + logLine + "; " + onScreen("a later line") + `; printf '\003'`
	deployer(0, "("+inTerminal("logs @eu -f -n 1", types)+"; echo exit $?) >/root/followed 2>&1 & await '[ -e /root/following ]'")
	web2(0, `kill -KILL $(ss -Htnp state established 'sport = 22' | grep -o 'pid=[0-9]*' | cut -d = -f 2) || :`) // one process may end because of the other
	deployer(0, "await 'grep -q \"^Script done\" /root/screen'; cat /root/screen", `down: unreachable`, `web2: lost(?s:.*)web1 \| .*a later line`, `EXIT_CODE="130"`)
	web1(0, "await '! pgrep -x journalctl'")
	web2(0, "await '! pgrep -x journalctl'")
}

func (w everyday) history(t *testing.T) {
	deployer, _, _ := w.hosts(t)
	deployer(0, inTerminal("history web2", ":"), "version 2", "switched: web1, web2", "unreachable: down")
	deployer(0, "deploy-ssh history web2 | grep -c ^run; deploy-ssh history | grep -c ^run", "^1\n4\n$")
	id := regexp.MustCompile(`"lastRun":\{"id":"([^"]+)"`).FindStringSubmatch(deployer(0, "deploy-ssh status web1 --json"))
	if id == nil {
		t.Fatal("status names no run")
	}
	deployer(0, "deploy-ssh report "+id[1], "4 → 5")
}

func (w everyday) diff(t *testing.T) {
	deployer, _, _ := w.hosts(t)
	deployer(1, inTerminal("diff --to 4", ":"), `-version 3`, `\+version 4`, `restart +app.service`, "no generation 4", "down +unreachable", "With generation 4: 1 of 3 nodes changed")
	deployer(0, "deploy-ssh diff web1 --from 5 --detailed-exitcode", "0 of 1 node changed")
	if out := deployer(6, "deploy-ssh diff web1 --from 2 --detailed-exitcode", "2 → 5", "motd", "new kernel"); strings.Contains(out, "+version 5") {
		t.Errorf("a pipe has the text of a file:\n%s", out)
	}
	const noSSH = "echo 'ProxyCommand touch /root/contacted' >/root/no-ssh; export DEPLOY_SSH_CONFIG=/root/no-ssh; "
	deployer(0, noSSH+inTerminal("diff --from HEAD~2", ":"), `-version 3`, `\+version 5`, `restart +app.service`, "3 of 3 nodes changed")
	deployer(0, noSSH+"deploy-ssh diff web1 --to HEAD~1 --markdown --diff; [ ! -e /root/contacted ]", `\+version 4`)
}

func (w everyday) gcBesideADeploy(t *testing.T) {
	deployer, _, web2 := w.hosts(t)
	web2(0, "rm /run/waiting; touch /run/wait")
	deployer(0, "(deploy-ssh apply web2 -y && echo exit 0 || echo exit $?) >/root/deployed 2>&1 &")
	web2(0, "await '[ -e /run/waiting ]'")
	deployer(1, inTerminal("gc web2 -y --keep-generations 1", ":"), "locked", "Ann")
	web2(0, "rm /run/wait")
	deployer(0, "await 'grep -q ^exit /root/deployed'; cat /root/deployed", "exit 0")
}

// web1 has booted generation 1, and runs 5.
func (w everyday) gc(t *testing.T) {
	deployer, web1, _ := w.hosts(t)
	const state = "cd /nix/var/nix/profiles; echo system-*-link; cd /nix/store; echo *-ballast-? | tr ' ' '\\n' | sed 's/.*-//' | sort | xargs"
	web1(0, "head -c 3000000 /dev/urandom >/root/garbage; nix-store --add /root/garbage")
	deployer(0, "printf 6 >version; deploy-ssh apply push web1")
	before := web1(0, state, "(?m)^2 3 4 5 6$")
	deployer(2, "deploy-ssh gc", "--all")
	deployer(1, inTerminal("gc --all --dry-run", ":"), `web1 +3\.0 MB`, `web1: deleting generations 2-3 would free 2\.\d MB more`, "down +unreachable")
	deployer(1, inTerminal("gc web1 --keep-generations 1", onScreen("[y/N]")+"; echo n"), `web1 +5\.\d MB .* generations 2-3`, "cancelled")
	want(t, "after a preview and a no", web1(0, state), before)

	deployer(1, inTerminal("gc --all", onScreen("[y/N]")+"; echo y"), `FREED IN STORE(?s:.*)web1 +3\.0 MB.*only garbage`, "2 of 3 nodes cleaned up")
	want(t, "without a setting", web1(0, state), before)

	web1(0, "mount --bind -o ro /boot /boot")
	deployer(1, "deploy-ssh gc web1 -y --keep-generations 1", "deleting the old generations", "Read-only")
	web1(0, "umount -l /boot")
	want(t, "after a failure of the boot loader", web1(0, state), before)

	// The host no longer boots the profile's system, and that choice must stay.
	web1(0, "/nix/var/nix/profiles/system-3-link/bin/switch-to-configuration boot")

	// The store's disk is full to the last byte. A sparse copy would lose the file that Nix keeps as a reserve.
	web1(0, `mkdir /root/disk; mount -t tmpfs -o size=64m tmpfs /root/disk; cp -a --sparse=never /nix/. /root/disk/; mount --bind /root/disk /nix
		cat /dev/zero >/nix/fill || :; df -Pk /nix/store`, ` 0 +100%`)
	const defaultEntry = "grep ^default /boot/loader/loader.conf"
	entry := web1(0, defaultEntry)
	deployer(0, "deploy-ssh gc web1 --dry-run --keep-generations 1", "generation 2")
	web1(0, "cat /dev/zero >>/nix/fill || :")
	deployer(0, inTerminal("gc web1 -y --keep-generations 1", ":"), `web1 +1\.\d MB \(.* free\) +[1-9].* generation 2`)
	web1(0, state+"; ls /boot/loader/entries | wc -l", "^system-1-link system-3-link system-4-link system-5-link\n3 4 5 6\n4\n$")
	want(t, "the default entry", web1(0, defaultEntry), entry)
	web1(0, "rm /nix/fill")
	deployer(0, inTerminal("rollback web1 -y", ":"), "web1 +rolled back +as requested, from generation 5 to 4")
}

// A new boot menu would make such an entry the default.
func (w everyday) gcWithAnEntryForOneBoot(t *testing.T) {
	deployer, _, web2 := w.hosts(t)
	const generations = "cd /nix/var/nix/profiles; echo system-*-link"
	deployer(0, "printf 7 >version; deploy-ssh apply web2 -y")
	before := web2(0, "echo 'next_entry=1>1' >/boot/grub/grubenv; "+generations, "system-2-link")
	deployer(1, "deploy-ssh gc web2 --dry-run --keep-generations 1", `next\s+boot\s+only`)
	deployer(1, "deploy-ssh gc web2 -y --keep-generations 1", `next\s+boot\s+only`)
	want(t, "after the refusal", web2(0, generations), before)

	web2(0, "echo next_entry= >/boot/grub/grubenv")
	deployer(0, "deploy-ssh gc web2 -y --keep-generations 1", "generation 2")
}
