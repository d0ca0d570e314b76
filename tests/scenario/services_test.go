package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// A system is named by what differs from the first one. Services and steps run the scripts that the test has put into /root.
const servicesFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      idle = text: { wantedBy = [ ]; inherit text; };
      system = name: { app ? "", job ? "", pause ? "1h", hook ? name, units ? { } }: mkToplevel { inherit name; units = units // {
        "app.service" = wanted "[Service]\nEnvironment=V=${app}\nRestart=always\nRestartSec=4\nExecStart=/bin/sh /root/app";
        "job.timer" = wanted "[Timer]\nOnActiveSec=1\nOnUnitInactiveSec=${pause}\nAccuracySec=1ms";
        "job.service" = idle "[Unit]\nStartLimitIntervalSec=0\n[Service]\nEnvironment=V=${job}\nType=oneshot\nExecStart=/bin/sh /root/job";
        "hook.service" = wanted "[Service]\nEnvironment=V=${hook}\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh /root/hook";
      }; };
      node = name: changes: more: [ ({ name = "w1"; toplevel = system name changes; } // more) ];
      blog = builtins.toFile "blog.service" "[Service]\nExecStart=/bin/sh /home/alice/blog";
      homeUnits."home-manager-alice.service" = wanted ''
        [Service]
        Type=oneshot
        RemainAfterExit=yes
        ExecStart=/bin/ln -sf ${blog} /home/alice/.config/systemd/user/blog.service
        ExecStart=/bin/systemctl --user -M alice@ restart blog'';
      docker = version: { units."docker.service" = wanted "[Service]\nExecStart=/bin/sleep 999${version}\nExecStop=-/bin/systemctl stop docker-4f2a9c71d0e3.scope"; };
      after = [ { name = "step"; always = true; run = "sh /root/step"; } ];
      secret = unit: { secrets.password = { file = "/root/password"; restartUnits = [ unit ]; }; };
    in {
      first = mkToplevel { name = "first"; };
      base = node "base" { } { };
      other = node "other" { } { };
      home = node "home" { units = homeUnits; } { };
      docker = node "docker" (docker "1") { };
      newDocker = node "newDocker" (docker "2") { };
      steps = node "base" { } { inherit after; };
      sudo = node "sudo" { } { inherit after; ssh.user = "ops"; elevate = "sudo"; };
      app = node "app" { app = "2"; } { };
      job = node "job" { job = "2"; } { };
      busyJob = node "busyJob" { job = "2"; pause = "10ms"; } { };
      appSecret = node "base" { } (secret "app.service");
      hookSecret = node "base" { } (secret "hook.service");
    };
}
`

type servicesWorld struct {
	*stepsWorld
	w1 *rig.Host
}

// startServices returns a host on which all is well.
func startServices(t *testing.T) servicesWorld {
	t.Helper()
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, servicesFlake)
	w := servicesWorld{&stepsWorld{planner{r: r}}, r.Host("w1")}
	w.scripts(t, "app", "exec sleep infinity", "job", ":", "hook", ":", "step", ":")
	w.apply(t, ".#base --settle-time 0s", 0)
	return w
}

// scripts takes pairs of a name and a text.
func (w servicesWorld) scripts(t *testing.T, pairs ...string) {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if err := w.w1.WriteFile(t.Context(), "/root/"+pairs[i], []byte(pairs[i+1]+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// apply deploys with a new password, and looks for the words in the result.
func (w servicesWorld) apply(t *testing.T, args string, code int, words ...string) {
	t.Helper()
	w.sh(t, w.r.Deployer, "cat /proc/sys/kernel/random/uuid >/root/password")
	out := w.call(t, "apply --json "+args, code, "").Stdout
	has(t, out[strings.LastIndex(out, `{"result":`)+1:], words...)
}

func TestServicesThatStumble(t *testing.T) {
	tooltest.Weekly(t)
	w := startServices(t)
	const recovered = "restarted by systemd, and stable since then: app.service"
	w.scripts(t, "app", "rm /root/stumble && exit 1; exec sleep infinity", "step", "systemctl restart app", "hook", "sleep 2")
	for _, args := range []string{".#app", ".#base --reboot", ".#steps", ".#appSecret"} {
		t.Run(args, func(t *testing.T) {
			w.sh(t, w.w1, "touch /root/stumble")
			w.apply(t, args+" --settle-time 1s", 0, recovered)
		})
	}
}

// The service lives longer than a restarted one must in any case.
func TestSlowCrashLoop(t *testing.T) {
	tooltest.Slow(t)
	w := startServices(t)
	w.scripts(t, "app", "sleep 14; exit 1", "hook", "sleep 19")
	w.apply(t, ".#app --settle-time 1s", 4, "app.service failed")
	// The next switch sets the count of restarts to zero.
	w.sh(t, w.w1, "await '! systemctl is-active app'; await 'systemctl is-active app'")
	w.apply(t, ".#app --settle-time 1s", 4, "app.service")
}

// The timer elapses once after each restart. That of busyJob starts its job again as soon as it has ended.
func TestJobsOfTimers(t *testing.T) {
	tooltest.Slow(t)
	w := startServices(t)
	const (
		untouched = "failed when its timer started it, but this deploy has not changed it: job.service"
		breaks    = "touch /run/broken; systemctl restart job.timer; sleep 4"
		fails     = "test ! -e /run/broken"
		failsOnce = "if rm /run/broken; then : >/run/slow; exit 1; fi; while [ -e /run/slow ]; do sleep 1; done; sleep 1"
	)
	for _, tt := range []struct {
		name, args string
		scripts    []string
		code       int
		words      string
	}{
		{"in the switch", ".#other", []string{"hook", breaks}, 0, untouched},
		{"in a reboot", ".#base --reboot", []string{"hook", breaks}, 0, untouched},
		{"in a step", ".#steps", []string{"step", breaks}, 0, untouched},
		{"in a restart for a secret", ".#hookSecret", []string{"hook", breaks}, 0, untouched},
		{"changed", ".#job", []string{"hook", breaks}, 4, "job.service"},
		{"changed, and running again", ".#busyJob", []string{"job", failsOnce, "hook", "touch /run/broken; until [ -e /run/slow ]; do sleep 1; done"}, 4, "job.service"},
		{"changed, in a reboot", ".#job --reboot", []string{"hook", breaks}, 4, "job.service"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.args != ".#other" && tt.args != ".#job" && tt.args != ".#busyJob" {
				tooltest.Weekly(t)
			}
			w.scripts(t, append([]string{"job", fails}, tt.scripts...)...)
			w.apply(t, tt.args+" --settle-time 0s", tt.code, tt.words)
		})
		w.scripts(t, "hook", ":", "step", ":")
		w.sh(t, w.w1, "rm -f /run/broken /run/slow; systemctl reset-failed; systemctl restart job.timer")
		if tt.code != 0 {
			w.apply(t, ".#base --settle-time 0s", 0)
		}
	}
}

func TestUsersAndTheirShells(t *testing.T) {
	tooltest.Slow(t)
	w := startServices(t)
	t.Run("a unit of a lingering user", func(t *testing.T) {
		w.sh(t, w.w1, `useradd -m alice; mkdir -p /home/alice/.config/systemd/user
			printf '[Service]\nExecStart=/bin/false\n' >/home/alice/.config/systemd/user/sync.service
			systemd-run -q --wait loginctl enable-linger alice; await "systemctl is-active user@$(id -u alice)"`)
		w.scripts(t, "hook", "runuser -u alice -- env XDG_RUNTIME_DIR=/run/user/$(id -u alice) systemctl --user restart sync")
		w.apply(t, ".#other --settle-time 1s", 0, "failed units that belong to users: ~alice/sync.service")
	})
	t.Run("one that home-manager restarts", func(t *testing.T) {
		w.scripts(t, "hook", ":")
		w.sh(t, w.w1, `echo 'sleep 2; exit 1' >/home/alice/blog`)
		w.apply(t, ".#home --settle-time 4s", 4, "~alice/blog.service failed")
		has(t, w.call(t, "status .#home", 7, "").Stdout, "~alice/blog.service failed", "USER_UNIT=blog.service")
		w.apply(t, ".#home --settle-time 4s", 4, "~alice/blog.service failed")
		w.sh(t, w.w1, `echo 'exec sleep infinity' >/home/alice/blog`)
		w.apply(t, ".#home --settle-time 1s", 0, "switched")
		w.sh(t, w.w1, "systemctl --user -M alice@ is-active blog; systemd-run -q --wait loginctl disable-linger alice")
	})
	t.Run("a container that Docker's restart stops", func(t *testing.T) {
		const start = "systemd-run -q systemd-run --scope -u docker-4f2a9c71d0e3 sleep infinity"
		w.apply(t, ".#docker --settle-time 0s", 0)
		w.sh(t, w.w1, start+`; await "systemctl is-active docker-4f2a9c71d0e3.scope"`)
		has(t, w.call(t, "plan .#newDocker", 0, "").Stdout, "also stops docker-4f2a9c71d0e3")
		w.apply(t, ".#newDocker --settle-time 0s", 4, "did not come back: docker-4f2a9c71d0e3")
		const stillDown = "still down since an earlier deploy: docker-4f2a9c71d0e3"
		has(t, w.call(t, "status .#newDocker", 7, "").Stdout, stillDown)
		w.apply(t, ".#newDocker --settle-time 0s", 4, stillDown)
		w.sh(t, w.w1, start+`; await "systemctl is-active docker-4f2a9c71d0e3.scope"`)
		w.apply(t, ".#newDocker --settle-time 0s", 0, "switched")
		w.sh(t, w.w1, "test ! -e /nix/var/deploy-ssh-guests; systemctl stop docker-4f2a9c71d0e3.scope")
	})
	t.Run("the new system lacks the login shell", func(t *testing.T) {
		w.sh(t, w.w1, "ln -s /bin/bash /bin/gone; sed -i '/^root:/s,[^:]*$,/bin/gone,' /etc/passwd")
		w.scripts(t, "hook", "sed -i '/^root:/s,[^:]*$,/bin/bash,' /etc/passwd; rm /bin/gone", "step", "echo >>/run/stepped")
		w.apply(t, ".#steps --settle-time 0s", 0, "switched")
		w.sh(t, w.w1, "test $(wc -l </run/stepped) = 1")
	})
	runWeekly(t, "or that of a user with sudo", func(t *testing.T) {
		w.sh(t, w.w1, `ln -s /bin/bash /bin/gone; useradd -m -p '*' -s /bin/gone ops; cp -r /root/.ssh ~ops; chown -R ops ~ops
			echo 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops`)
		w.scripts(t, "hook", "sed -i s,/bin/gone,/bin/bash, /etc/passwd; rm /bin/gone")
		w.apply(t, ".#sudo --settle-time 0s", 0, "switched")
	})
	runWeekly(t, "an activation that doesn't end", func(t *testing.T) {
		w.scripts(t, "hook", "sleep 7")
		o := w.call(t, "apply .#other --settle-time 0s --confirm-timeout 3s", 0, "")
		has(t, o.Stdout+o.Stderr, "has no time limit", "--force-unlock")
	})
}
