package scenario_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// wayOutFlake has a database that notes the password with which it starts, and dies of one. The test writes the rest.
const wayOutFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      service = text: { wantedBy = [ "multi-user.target" ]; text = "[Unit]\nStartLimitIntervalSec=0\n[Service]\n${text}\n"; };
      db."db.service" = service ''
        ExecStartPre=/bin/sh -c 'cat /run/deploy-ssh-secrets/password >/root/started && ! grep -q deadly /root/started'
        ExecStart=/bin/sleep infinity
      '';
      given = import ./given.nix { waitOnline."wait-online.service" = service "Type=oneshot\nExecStart=/bin/false"; };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      nodes.web = {
        host = "web";
        toplevel = toplevels.mkToplevel ({ name = "web"; } // given.system // { units = db // given.system.units or { }; });
        secrets.password = { file = "/root/password"; restartUnits = [ "db.service" ]; };
      } // given.node;
      defaults.deploy.settleTime = "0s";
      map = { inherit (self) nodes defaults; };
    };
}`

type wayOut struct {
	planner
	web *rig.Host
}

// wants writes attributes of the system and of the node.
func (w *wayOut) wants(t *testing.T, system, node string) {
	t.Helper()
	text := "{ waitOnline }: { system = { " + system + " }; node = { " + node + " }; }"
	if err := w.r.Deployer.WriteFile(t.Context(), rigworld.Flake+"/given.nix", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func (w *wayOut) password(t *testing.T, text string) {
	t.Helper()
	w.sh(t, w.r.Deployer, "echo "+text+" >/root/password")
}

// ends runs a verb, which must have this verdict and its exit code.
func (w *wayOut) ends(t *testing.T, args string, v verdict.Verdict) report.Result {
	t.Helper()
	r := w.results(t, args, v.ExitCode())["web"]
	if r.Verdict != v {
		t.Fatalf("%s: %s, want %s\n%s\n%q", args, r.Verdict, v, r.Reason.Whole(), r.Notes.Whole())
	}
	return r
}

// follow runs the suggested command of a purpose, which must succeed.
func (w *wayOut) follow(t *testing.T, commands []report.Command, purpose string) string {
	t.Helper()
	i := slices.IndexFunc(commands, func(c report.Command) bool { return c.Purpose == purpose })
	if i < 0 {
		t.Fatalf("%q is not among the commands %q", purpose, commands)
	}
	return w.call(t, strings.TrimPrefix(commands[i].Line, "deploy-ssh "), 0).Stdout
}

// is describes the host: its system, its generation, and its database with the password that it has read.
func (w *wayOut) is(t *testing.T) string {
	t.Helper()
	return w.sh(t, w.web, "echo $(readlink -f /run/current-system) $(readlink /nix/var/nix/profiles/system) $(systemctl is-active db) $(cat /root/started /run/deploy-ssh-secrets/password)")
}

// begin brings the host to a good system, and describes it.
func (w *wayOut) begin(t *testing.T, system, node string) string {
	t.Helper()
	w.wants(t, system, node)
	w.password(t, "good")
	w.call(t, "apply .#map", 0)
	return w.is(t)
}

func TestWaysOut(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, wayOutFlake)
	w := &wayOut{planner{r: r}, r.Host("web")}
	t.Run("the setting", w.setting)
	t.Run("a secret and rollback", w.secretByRollback)
	t.Run("a secret and goBack", w.secretByGoBack)
	t.Run("a check that held", w.checkThatHeld)
	t.Run("a requirement of a host as wanted", w.idleRequirement)
	t.Run("a unit that always fails", w.alwaysFails)
	t.Run("refusals", w.refusals)
	t.Run("old kernels", w.oldKernels)
}

func (w *wayOut) setting(t *testing.T) {
	const on = "deploy.autoRollback = true;"
	good := w.begin(t, "", "")
	w.password(t, "newer")
	w.wants(t, "units = waitOnline;", on)
	has(t, w.call(t, "plan .#map", 0).Stdout, "rollback", "to the old system")
	has(t, w.ends(t, "apply .#map", verdict.WentBack).Next, "ignoreUnits")
	want(t, "after the rollback", w.is(t), good)

	w.wants(t, "", on)
	w.password(t, "good")
	w.ends(t, "apply .#map", verdict.Unchanged)

	w.wants(t, `faults.loader = "fails";`, "")
	w.ends(t, "apply .#map --auto-rollback --overwrite", verdict.Unfinalized) // it has passed the point from which it goes back
}

func (w *wayOut) secretByRollback(t *testing.T) {
	good := w.begin(t, "", "")
	w.password(t, "deadly")
	w.ends(t, "apply .#map", verdict.Degraded)
	has(t, strings.Join(w.ends(t, "rollback .#map", verdict.Updated).Notes.Whole(), "\n"), "restored the secrets")
	want(t, "after a bare rollback", w.is(t), good)

	w.ends(t, "secrets .#map", verdict.Degraded)
	failed := w.ends(t, "secrets .#map", verdict.Degraded)
	w.sh(t, w.r.Deployer, "rm /root/password") // the way back needs no text from here
	for range 2 {
		w.follow(t, failed.Commands, "go back")
		want(t, "after the advised command", w.is(t), good)
	}

	w.password(t, "deadly")
	w.wants(t, `etc.motd = "new";`, "")
	w.follow(t, w.ends(t, "apply .#map", verdict.Degraded).Commands, "go back")
	want(t, "after a new system with that secret", w.is(t), good)
}

func (w *wayOut) secretByGoBack(t *testing.T) {
	good := w.begin(t, "", `after = [ { name = "logs in"; check.run = "! grep wrong /root/started"; autoRollback = true; } ];`)
	w.password(t, "wrong")
	has(t, w.ends(t, "apply .#map", verdict.WentBack).Meaning, "the old ones were restored")
	want(t, "after a wrong password", w.is(t), good)

	w.wants(t, "", "deploy.autoRollback = true;")
	w.password(t, "deadly")
	has(t, w.call(t, "plan .#map", 0).Stdout, "to the old secrets")
	has(t, w.call(t, "secrets .#map", verdict.ExitFailed).Stdout, "rolled back (old secrets restored)")
	want(t, "with the setting", w.is(t), good)
	w.password(t, "good")
	w.call(t, "status .#map", 0)
}

// What answers the check is gone when the next step ends.
func (w *wayOut) checkThatHeld(t *testing.T) {
	good := w.begin(t, "", "")
	w.sh(t, w.web, "touch /root/answers")
	w.wants(t, `etc.motd = "deaf";`, `after = [ { name = "answers"; check.run = "ls /root/answers"; autoRollback = true; } { name = "enable"; run = "rm /root/answers"; } ];`)
	has(t, w.ends(t, "apply .#map", verdict.WentBack).Reason.Whole(), `"answers"`, "checked again before the boot entry")
	want(t, "the host", w.is(t), good)
}

func (w *wayOut) idleRequirement(t *testing.T) {
	w.begin(t, "", "")
	w.wants(t, "", `after = [ { name = "answers"; check.run = "echo 502; false"; } { name = "fine"; check.run = "true"; } ];`)
	if r := w.ends(t, "apply .#map", verdict.AfterFailed); r.HostChanged != verdict.No || strings.Contains(r.Reason.Whole(), "fine") {
		t.Errorf("host changed: %s; reason: %s", r.HostChanged, r.Reason.Whole())
	}
	has(t, w.call(t, "apply .#map", verdict.ExitFailed).Stdout, `the step "answers"`, "502")
	has(t, w.call(t, "plan .#map", 0).Stdout, `the requirement "answers" is not met`)

	w.wants(t, "", `after = [ { name = "answers"; within = "20s"; check.run = "mkdir /run/asked-1 || mkdir /run/asked-2 || exit 0; false"; } ];`)
	w.ends(t, "apply .#map", verdict.Unchanged)
}

func (w *wayOut) alwaysFails(t *testing.T) {
	w.begin(t, "", "")
	w.wants(t, "units = waitOnline;", "deploy.autoRollback = true;")
	has(t, w.call(t, "apply .#map --auto-rollback=false", verdict.ExitDegraded).Stdout, "ignoreUnits", "--accept-degraded")
	w.wants(t, "units = waitOnline;", "")
	has(t, w.follow(t, w.ends(t, "apply .#map", verdict.Degraded).Commands, "accept"), `"switched"`)
}

func (w *wayOut) refusals(t *testing.T) {
	w.wants(t, `preSwitchChecks.database = "false";`, "")
	has(t, w.ends(t, "apply .#map", verdict.Refused).Next, "--no-check")
	w.ends(t, "apply .#map --no-check", verdict.Switched)

	w.wants(t, "faults.activateSeconds = 3;", "")
	has(t, w.follow(t, w.ends(t, "apply .#map --switch-timeout 1s", verdict.TimedOut).Commands, "longer"), `"switched"`)

	has(t, w.follow(t, w.ends(t, "rollback .#map --to 999", verdict.Refused).Commands, "history"), "runs and boots")
}

// /boot is full of the kernel of a generation that somebody has deleted.
func (w *wayOut) oldKernels(t *testing.T) {
	const stale = "/00000000000000000000000000000000-linux-6.1-bzImage"
	w.sh(t, w.web, "rm -r /boot/*")
	w.begin(t, `loader = "grub";`, "")
	w.sh(t, w.web, "cp -a /boot /boot.kept; mount -t tmpfs -o size=1m tmpfs /boot; cp -a /boot.kept/. /boot/; ! cat /dev/zero >/boot/kernels"+stale)
	defer w.sh(t, w.web, "umount -l /boot; rm -r /boot.kept")
	w.wants(t, `loader = "grub"; etc.motd = "same kernel";`, "")
	has(t, w.ends(t, "apply .#map", verdict.CopyFailed).Reason.Whole(), "a boot entry needs")

	w.wants(t, `loader = "grub"; kernel = "6.14.1";`, "")
	planned, refused := w.plans(t, ".#map", verdict.ExitFailed)["web"], w.ends(t, "apply .#map", verdict.CopyFailed)
	want(t, "the advice of plan", planned.Next, refused.Next)
	has(t, w.call(t, "plan .#map", verdict.ExitFailed).Stdout, "clean up", "rm /boot/kernels"+stale)
	unchecked := w.ends(t, "apply .#map --no-check", verdict.Unfinalized)
	has(t, unchecked.Reason.Whole(), "the host's /boot is full")
	has(t, w.follow(t, unchecked.Commands, "look"), stale)
	w.follow(t, refused.Commands, "make room")
	has(t, w.follow(t, refused.Commands, "again"), `"switched"`)
}
