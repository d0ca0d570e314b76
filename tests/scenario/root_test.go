package scenario_test

import (
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed testdata/users.sh
var usersScript string

// canary is in the right password and in the wrong one.
const (
	canary        = "c4naryb1rd"
	rightPassword = ` it's "` + canary + `" 100%s \n $HOME é `
	byFile        = " --password-file /root/passwords/right "
	byWrongFile   = " --password-file /root/passwords/wrong "
)

const rootFlake = `{
  outputs = _:
    let
      toplevels = import ./toplevels { };
      node = name: system: { inherit name; toplevel = toplevels.mkToplevel system; };
      whole = name: [ (node "web1" { inherit name; payload.incompressible = 500000 + builtins.stringLength name; } // {
        secrets.token.command = [ "echo" "token-of-${name}" ];
        before = [ { name = "file"; put = { path = "/root/put"; text = name; }; } ];
        after = [ { name = "as another"; user = "ops"; run = "id -un >/tmp/as"; } ];
      }) ];
      locks = name: more: [ (node "web1" {
        inherit name;
        units."lock.service" = {
          wantedBy = [ "multi-user.target" ];
          text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/sbin/usermod -L alice\nExecStop=/usr/sbin/usermod -U alice\n${more}";
        };
      }) ];
    in {
      locks = locks "locks" "";
      locksAndCuts = locks "cuts" "ExecStart=/usr/bin/pkill -u alice sshd-session";
      first = toplevels.mkToplevel { name = "first"; };
      sudo = whole "by-sudo";
      su = whole "by-su";
      one = [ (node "web1" { name = "one"; }) ];
      stranger = [ (node "web1" { name = "one"; } // { expect.hostName = "db"; }) ];
      both = [ (node "web1" { name = "both"; }) (node "web2" { name = "both"; }) ];
      endless = map (name: node name {
        name = "endless";
        etc.endless.source = derivation { name = "endless"; system = (toplevels.mkToplevel { name = "first"; }).system; builder = "/bin/sleep"; args = [ "infinity" ]; };
      }) [ "web1" "web2" ];
      changes = [ (node "web1" { name = "changes"; } // { after = [ { name = "new password"; run = "echo alice:another | chpasswd"; } ]; }) ];
    };
}`

// rootWorld has hosts with the users of users.sh.
type rootWorld struct{ *identities }

// as calls the program for a user who elevates so, in JSON.
func (w rootWorld) as(t *testing.T, user, elevate, args string) outcome {
	t.Helper()
	o := w.program(t, elevating(user, elevate), args)
	if strings.Contains(o.Stdout+o.Stderr, canary) {
		t.Errorf("%s prints the password", args)
	}
	return o
}

func elevating(user, elevate string) string {
	return "DEPLOY_SSH_NODES=" + shell.Quote(fmt.Sprintf(`{"defaults":{"user":%q,"elevate":%s}}`, user, elevate))
}

// failures is how many wrong passwords a host has counted since the last call.
func (w rootWorld) failures(t *testing.T, h *rig.Host) string {
	t.Helper()
	return strings.TrimSpace(w.sh(t, h, "faillock | grep -c ' V$' || :; rm -f /run/faillock/*"))
}

// wrap makes a program the host's sudo or su, as NixOS does.
func wrap(program, name string) string {
	return fmt.Sprintf("install -m 4755 %s /run/wrappers/bin/%s; ", program, name)
}

// Each way to become root, with the real programs and with PAM. The password is found nowhere afterwards.
func TestBecomingRoot(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r := rigworld.StartDeployer(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), rigworld.Target("web2", 22)}}, rootFlake)
	w, ctx := rootWorld{&identities{rig: r, web1: r.Host("web1"), sshd: 4000}}, t.Context()
	for _, h := range r.Targets {
		w.write(t, h, "/root/password", rightPassword, 0o600)
		w.sh(t, h, usersScript)
	}
	first, err := rigworld.BuildToplevel(ctx, r, ".#first")
	if err = errors.Join(err, w.web1.Install(ctx, "sudo-rs", "polkitd"), w.web1.InstallShadowSu(ctx), w.web1.AddLocale(ctx, "zh_CN.UTF-8"),
		rigworld.Install(ctx, r, first, r.Targets...)); err != nil {
		t.Fatal(err)
	}
	w.sh(t, r.Deployer, "mkdir /root/passwords")
	for name, text := range map[string]string{"right": rightPassword + "\n", "wrong": canary, "lines": canary + "\nmore\n"} {
		w.write(t, r.Deployer, "/root/passwords/"+name, text, 0o600)
	}
	watcher := planner{r: r}
	here, there := watcher.watch(t, r.Deployer, canary), watcher.watch(t, w.web1, canary)

	t.Run("programs", w.programs)
	t.Run("sources", w.sources)
	t.Run("verbs", w.verbs)
	runWeekly(t, "a disabled password", w.disabledPassword)
	runWeekly(t, "refusals", w.refusals)

	want(t, "processes with the password", here()+there(), "")
	for _, h := range []*rig.Host{r.Deployer, w.web1} {
		want(t, "files with the password on "+h.Name,
			w.sh(t, h, "grep -rlF -D skip --exclude-dir=passwords "+canary+" /dev/shm /etc /home /nix /root /run /tmp /var/log /var/tmp; journalctl -a | grep "+canary+" || :"), "")
	}
	// No error repeats a password that somebody has put on the command line.
	for _, flag := range []string{"--ask-password ", "--ask-password=", "--password ", "--password-file ", "--password-fd "} {
		w.as(t, "alice", `"sudo"`, ".#both "+flag+canary).refused(t, "password")
	}
	w.sh(t, w.web1, `await '! pgrep -x "script|stty|cat|su|sudo|doas|run0"'`)
	w.as(t, "ops", `"sudo"`, ".#one --json --settle-time 0s --goal boot --reboot"+byFile).read(t).want(t, "web1", verdict.Switched)
}

func (w rootWorld) programs(t *testing.T) {
	const (
		chinese = "sed -i '1iexport LC_ALL=zh_CN.UTF-8' ~lectured/.bashrc; LC_ALL=zh_CN.UTF-8 runuser -u lectured -- sudo -n true 2>&1 | grep 密码"
		echoes  = `printf '#!/bin/sh\n[ "$1" = -n ] || head -n 1 | tee /dev/stderr; exit 1' >/run/wrappers/bin/sudo; chmod +x /run/wrappers/bin/sudo`
		toOps   = `{"program":"doas","user":"ops"}`
	)
	rustSu := wrap("/usr/lib/cargo/bin/su", "su")
	shadow, rust := wrap(rig.ShadowSu, "su"), wrap("/usr/bin/sudo-rs", "sudo")+"rm -f /etc/sudoers.d/defaults"
	has(t, w.sh(t, w.web1, "runuser -u alice -- "+rig.ShadowSu+" -c true 2>&1 || :"), "must be run from a terminal")
	for _, test := range []struct {
		name, user, elevate, flags, before string
		// refusal has words of the reason; empty for success. failures is how many wrong passwords the host counts.
		refusal  []string
		failures int
	}{
		{"root needs no sudo", "root", `"sudo"`, byWrongFile, echoes, nil, 0},
		{"sudo without a password", "free", `"sudo"`, "", "", nil, 0},
		{"a password that is not needed", "free", `"sudo"`, byWrongFile, "", nil, 0},
		{"use_pty, fish", "pty", `"sudo"`, byFile, "usermod -s /usr/bin/fish pty", nil, 0},
		{"log_input, tcsh", "logged", `"sudo"`, byFile, "usermod -s /usr/bin/tcsh logged", nil, 0},
		{"lecture, Chinese", "lectured", `"sudo"`, byFile, chinese, nil, 0},
		{"lecture, Chinese, wrong", "lectured", `"sudo"`, byWrongFile, "", []string{"sudo rejected the password of lectured"}, 1},
		{"wrong", "alice", `"sudo"`, byWrongFile, "", []string{"Sorry, try again."}, 1},
		{"missing", "alice", `"sudo"`, "", "", []string{"a password is required", "--ask-password", "NOPASSWD"}, 0},
		{"locked", "locked", `"sudo"`, byFile, "", []string{"passwd -S locked"}, 1},
		{"denied", "denied", `"sudo"`, byFile, "", []string{"is not allowed to execute '/bin/sh' as root", "security.sudo.extraRules"}, 0},
		{"requiretty", "ttyer", `"sudo"`, byFile, "", []string{"you must have a tty", "Defaults:ttyer !requiretty"}, 0},
		{"a sudo that echoes", "alice", `"sudo"`, byFile, echoes, []string{"xxxxx"}, 0},
		{"sudo-rs", "alice", `"sudo"`, byFile, rust, nil, 0},
		{"sudo-rs without a password", "free", `"sudo"`, "", rust, nil, 0},
		{"sudo-rs, wrong", "alice", `"sudo"`, byWrongFile, rust, []string{"sudo rejected the password"}, 1},
		{"doas", "doer", `"doas"`, byFile, "", nil, 0},
		{"doas with a useless PATH", "doer", `"doas"`, byFile, "echo 'permit setenv { PATH=/nowhere } doer' >>/etc/doas.conf", nil, 0},
		{"doas, wrong", "doer", `"doas"`, byWrongFile, "", []string{"Authentication failed"}, 1},
		{"doas, denied", "denied", `"doas"`, byFile, "", []string{"not permitted", "security.doas.extraRules"}, 0},
		{"su of util-linux", "denied", `"su"`, byFile, "", nil, 0},
		{"su", "denied", `"su"`, byFile, shadow, nil, 0},
		{"su, wrong", "denied", `"su"`, byWrongFile, shadow, []string{"Authentication failure"}, 1},
		{"su, missing", "denied", `"su"`, "", shadow, []string{"su wants the password of root"}, 0},
		{"su of sudo-rs", "denied", `"su"`, byFile, rustSu, nil, 0},
		{"su of sudo-rs, wrong", "denied", `"su"`, byWrongFile, rustSu, []string{"su rejected the password of root"}, 1},
		{"sudo, su of sudo-rs", "free", `["sudo","su"]`, "", rustSu, nil, 0},
		{"expired", "ttyer", `"sudo"`, byFile, "chage -d 0 ttyer", []string{"password has expired", "chage -l ttyer"}, 0},
		{"doas, sudo", "hop", `[` + toOps + `,"sudo"]`, byFile, "", nil, 0},
		{"doas, sudo, wrong", "hop", `[` + toOps + `,"sudo"]`, byWrongFile, "", []string{"sudo rejected the password of ops"}, 1},
		{"sudo, su", "free", `["sudo","su"]`, "", shadow, nil, 0},
		{"three passwords", "alice", `[` + toOps + `,{"program":"sudo","user":"denied"},"su"]`, byFile, shadow, nil, 0},
		{"run0 without a password", "free", `"run0"`, "", "", nil, 0},
		{"run0", "runner", `"run0"`, byFile, "", nil, 0},
		{"run0, wrong", "runner", `"run0"`, byWrongFile, "", []string{"Access denied"}, 1},
		// Whether "interactive" begins the sentence depends on the version of systemd.
		{"run0, missing", "runner", `"run0"`, "", "", []string{"Failed to start transient service unit: ", "nteractive authentication", "security.polkit"}, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			w.sh(t, w.web1, "rm -f /run/wrappers/bin/*; "+test.before)
			o := w.as(t, test.user, test.elevate, "exec .#one --root"+test.flags+" -- sh -c 'id -un; exit 3'")
			said := o.Stdout + o.Stderr
			if test.refusal == nil {
				has(t, said, "web1 | root\n", "status 3")
			} else {
				has(t, said, append(test.refusal, string(verdict.ElevationRefused))...)
			}
			want(t, "wrong passwords", w.failures(t, w.web1), fmt.Sprint(test.failures))
		})
	}
}

func (w rootWorld) sources(t *testing.T) {
	const id, both = " exec .#both --root ", "web1 | 0\nweb2 | 0\n"
	has(t, w.as(t, "alice", `"sudo"`, id+"--password-fd 3 -- id -u 3</root/passwords/right").Stdout, both)
	has(t, w.as(t, "alice", `{"program":"sudo","password":{"file":"/root/passwords/right"}}`, id+byWrongFile+"-- id -u").Stdout, both)
	env := elevating("alice", `"sudo"`)
	has(t, w.program(t, env+` DEPLOY_SSH_PASSWORD_COMMAND='echo $1 $2 >>/root/asked; cat /root/passwords/right'`, id+"-- id -u").Stdout, both)
	want(t, "the command's arguments", w.sh(t, w.rig.Deployer, "cat /root/asked"), "web1 alice\nweb2 alice\n")

	screen := w.sh(t, w.rig.Deployer, "cd "+rigworld.Flake+`; { await 'stty -a -F "$(cat /root/tty)" | grep " -echo "' >&2; cat /root/passwords/right; } | `+
		env+" script -qec 'tty >/root/tty; deploy-ssh"+id+"--ask-password -- id -u' /root/screen")
	if has(t, screen, "password of alice on web1, web2: ", "web2 | 0"); strings.Count(screen, "password") != 1 {
		t.Errorf("want one question:\n%s", screen)
	}
	w.as(t, "alice", `"sudo"`, ".#both --password-file /root/passwords/lines").refused(t, "no host was contacted", "newline")
	w.as(t, "alice", `"sudo"`, ".#both --password-fd 9").refused(t, "--password-fd")
	w.as(t, "alice", `"sudo"`, ".#both --on - --password-fd 0 </root/passwords/right").refused(t, "standard input")
	has(t, w.program(t, env+" DEPLOY_SSH_PASSWORD_COMMAND=true", id+"-- id -u").Stderr, "the password command gave no password")
	has(t, w.sh(t, w.rig.Deployer, "cd "+rigworld.Flake+"; "+env+" setsid -w deploy-ssh .#both --ask-password 2>&1 || :"), "there is no terminal")
	// These don't become root, so they read no password.
	for _, args := range []string{"check .#one", "exec .#one -- true", ".#one --goal build"} {
		if o := w.program(t, env+" DEPLOY_SSH_PASSWORD_COMMAND=false", args); o.Code != 0 {
			t.Errorf("%s: %s", args, o.Stderr)
		}
	}
}

// verbs runs them through a pipe, for a user with only the documented rule, and through a terminal.
func (w rootWorld) verbs(t *testing.T) {
	w.sh(t, w.web1, wrap(rig.ShadowSu, "su"))
	for _, program := range []string{"sudo", "su"} {
		call := func(args string) string {
			t.Helper()
			o := w.as(t, "narrow", `"`+program+`"`, strings.ReplaceAll(args, "MAP", ".#"+program)+byFile)
			if o.Code != 0 {
				t.Errorf("%s by %s: exit code %d\n%s%s", args, program, o.Code, o.Stdout, o.Stderr)
			}
			return o.Stdout + o.Stderr
		}
		if shown := "narrow@web1 by " + program; program == "sudo" {
			has(t, call("plan MAP --out /root/plan"), shown)
			has(t, call("apply --plan /root/plan --settle-time 0s --confirm-timeout 2m"), shown, "switched")
		} else {
			has(t, call("MAP --build-on-target --settle-time 0s"), shown, "switched")
		}
		want(t, "steps and secrets", w.sh(t, w.web1, "cat /tmp/as /run/deploy-ssh-secrets/token /root/put; rm /tmp/as /run/deploy-ssh-secrets/token"),
			"ops\ntoken-of-by-"+program+"\nby-"+program)
		has(t, call("secrets MAP"), "updated")
		call("status MAP")
		call("facts MAP os")
		has(t, call("rollback MAP --settle-time 0s --no-steps"), "rolled back")
	}
}

// The timer's rollback restores the password, whether or not our session as root has lasted.
func (w rootWorld) disabledPassword(t *testing.T) {
	for _, system := range []string{".#locks", ".#locksAndCuts"} {
		o := w.as(t, "alice", `"sudo"`, system+" --confirm-timeout 10s --json --settle-time 0s"+byFile).read(t)
		o.want(t, "web1", verdict.RolledBack, "sudo rejected the password of alice")
	}
	w.failures(t, w.web1)
}

func (w rootWorld) refusals(t *testing.T) {
	// A build that would never end is stopped, however the hosts are reached.
	for _, call := range []string{"apply .#endless --canary 1", "apply .#endless --strategy lockstep", "plan .#endless"} {
		o := w.as(t, "alice", `"sudo"`, call+byWrongFile)
		has(t, o.Stdout+o.Stderr, "no host lets us in", "elevation-refused", "Sorry, try again.")
		for _, h := range w.rig.Targets {
			want(t, call+": wrong passwords on "+h.Name, w.failures(t, h), "1")
		}
	}

	w.as(t, "alice", `"sudo"`, ".#both --goal build"+byWrongFile) // so that a slow build isn't stopped
	// Both hosts are named before the first one's turn, though the second is in a later wave. An old probe is repeated,
	// but not its password.
	o := w.as(t, "alice", `"sudo"`, ".#both --json --batch 1 --probe-age 1ms"+byWrongFile).read(t)
	first := slices.IndexFunc(o.records, func(r report.Record) bool { return r.Announce != nil })
	if first < 1 || o.records[first-1].Phase == nil {
		t.Fatalf("no report before the first node:\n%s", o.Stdout)
	}
	has(t, o.records[first-1].Phase.Detail, "web1, web2: ", "sudo rejected the password of alice")
	for _, h := range w.rig.Targets {
		o.want(t, h.Name, verdict.ElevationRefused, "Sorry, try again.")
		want(t, "wrong passwords on "+h.Name, w.failures(t, h), "1")
	}

	w.as(t, "alice", `"sudo"`, ".#stranger --json"+byWrongFile).read(t).want(t, "web1", verdict.WrongHost)
	want(t, "passwords that the wrong host got", w.failures(t, w.web1), "0")

	has(t, w.as(t, "alice", `"sudo"`, "plan .#one --out /root/one.plan"+byFile).Stdout, "web1")
	w.sh(t, w.web1, "cp /etc/machine-id /root/own-id && printf '%032d\\n' 7 >/etc/machine-id")
	o = w.as(t, "alice", `"sudo"`, "apply --plan /root/one.plan --json"+byWrongFile)
	w.sh(t, w.web1, "cat /root/own-id >/etc/machine-id")
	o.read(t).want(t, "web1", verdict.Stale, "its machine id is 000")
	want(t, "passwords that a machine got which is not the plan's", w.failures(t, w.web1), "0")

	// Only root can read the id, and the plan's probe is repeated.
	w.as(t, "alice", `"sudo"`, "plan .#both --out /root/both.plan"+byFile)
	w.sh(t, w.rig.Host("web2"), "chmod 600 /etc/machine-id")
	w.as(t, "alice", `"sudo"`, "apply --plan /root/both.plan --json --settle-time 0s --probe-age 1ms"+byFile).read(t).want(t, "web2", verdict.Switched)

	w.as(t, "alice", `"sudo"`, ".#changes --confirm-timeout 0 --json --settle-time 0s"+byFile).read(t).want(t, "web1", verdict.NoLogin, "worked earlier in this run")
	want(t, "tries of the old password", w.failures(t, w.web1), "1")
}

// nixCopyWithPassword copies to a host that can't read the stream. Each version of Nix reaches the daemon through our socket.
func nixCopyWithPassword(t *testing.T, w *identities) {
	w.sh(t, w.web1, `useradd -m -s /bin/bash narrow; cp -r /root/.ssh ~narrow/; chown -R narrow ~narrow/.ssh; echo narrow:`+canary+` | chpasswd
echo 'narrow ALL=(root) /bin/sh' >/etc/sudoers.d/narrow`)
	w.write(t, w.rig.Deployer, "/root/password", canary, 0o600)
	breakStream(t, w)
	o := w.deploy(t, "sudo", settingsOf(map[string]any{"user": "narrow"}), "--goal push --password-file /root/password")
	o.want(t, "web1", verdict.Staged)
	o.byNix(t, "failed to store")
}
