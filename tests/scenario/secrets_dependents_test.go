package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Only db is in the secret's restart. Each service fails if the secret has its name.
const dependentsFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      service = name: needs: more: {
        wantedBy = [ "multi-user.target" ];
        text = "[Unit]\nStartLimitIntervalSec=0\nRequires=${needs}\nAfter=${needs}\n[Service]\nExecStartPre=/bin/grep -qv ${name} /run/deploy-ssh-secrets/pw\nExecStart=/bin/sleep infinity\n${more}";
      };
      node = name: [ {
        name = "w1"; host = "w1"; secrets.pw = { file = "/root/pw"; restartUnits = [ "db.service" ]; };
        toplevel = mkToplevel {
          inherit name;
          units = {
            "db.service" = service "db" "" "ExecStartPost=/bin/sh -c '! grep -q job /run/deploy-ssh-secrets/pw || systemctl start job || :'";
            "api.service" = service "api" "db.service" "";
            "shop.service" = service "shop" "api.service" "";
            "manual.service" = service "manual" "db.service" "" // { wantedBy = [ ]; };
            "optional.service" = service "optional" "db.service" "[Unit]\nConditionPathExists=/nowhere";
            "schema.service" = { wantedBy = [ "multi-user.target" ]; text = "[Unit]\nRequires=db.service\nAfter=db.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true"; };
            "app.target" = { wantedBy = [ "multi-user.target" ]; text = "[Unit]\nRequires=db.service\nAfter=db.service"; };
            "part.service" = service "part" "" "[Unit]\nPartOf=app.target\nAfter=app.target" // { wantedBy = [ "app.target" ]; };
            "front.service" = { wantedBy = [ "multi-user.target" ]; text = "[Unit]\nWants=back@a\\x2db.service\n[Service]\nExecStart=/bin/sleep infinity"; };
            "back@.service" = service "back" "db.service" "" // { wantedBy = [ ]; };
            "migrate.service".text = "[Unit]\nRequires=db.service\nAfter=db.service\n[Service]\nType=oneshot\nExecStart=/bin/true";
            "apart.service" = service "apart" "migrate.service" "";
            "slow.service" = service "slow" "db.service" "ExecStartPre=/bin/sh -c '[ ! -e /run/slow ] || exec sleep infinity'";
            "after.service" = service "after" "" "[Unit]\nRequisite=db.service\nAfter=db.service";
            "job.service".text = "[Service]\nType=oneshot\nExecStart=/bin/false";
          };
        };
      } ];
    in { first = mkToplevel { name = "first"; }; nodes = node "second";
      early = map (n: n // { secrets = n.secrets // { more.file = "/root/pw"; }; before = [ { name = "fails"; run = "false"; } ]; }) (node "third"); };
}
`

func TestServicesThatNeedARestartedOne(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, dependentsFlake)
	w, w1 := &stepsWorld{planner{r: r}}, r.Host("w1")
	deploy := func(secret string, code int, states string) {
		t.Helper()
		w.sh(t, r.Deployer, "umask 077; echo password-"+secret+" >/root/pw")
		w.call(t, ".#nodes --settle-time 0s", code, "")
		want(t, "units with "+secret, w.sh(t, w1, "systemctl is-active db api shop manual | xargs"), states)
		if code == 0 {
			want(t, "other dependents with "+secret, w.sh(t, w1, `systemctl is-active schema app.target part slow after 'back@a\x2db' | xargs`), "active active active active active active")
		}
	}
	const well = "active active active inactive"
	deploy("good", 0, well)
	const runs = "systemctl -P InvocationID show apart migrate"
	apart := w.sh(t, w1, runs)
	deploy("shop", 4, "active active failed inactive")
	deploy("shop", 4, "active active failed inactive")
	// The host needs its boot entry again.
	w.sh(t, w1, "nix-env -p /nix/var/nix/profiles/system --rollback")
	has(t, w.call(t, ".#nodes --settle-time 0s --no-secrets --json", 4, "").Stdout, "still fails with the secrets of an earlier deploy: shop.service")
	deploy("good", 0, well)
	want(t, "starts of a finished job, and of what needs only that", w.sh(t, w1, runs), apart)
	if !tooltest.IsWeekly(t) {
		return
	}

	w.sh(t, w1, "touch /run/slow; systemctl restart --no-block slow; await 'pgrep -f \"^sleep infinity\"'; rm /run/slow")
	deploy("db", 4, "failed inactive inactive inactive")
	deploy("good", 0, well)

	// Only the question about dependents fails.
	w.sh(t, w1, `printf '#!/bin/sh\ncase $* in *ConsistsOf*) exit 1 ;; esac\nexec /usr/bin/systemctl.real "$@"\n' >/run/mute
		chmod +x /run/mute; mv /usr/bin/systemctl /usr/bin/systemctl.real; cp /run/mute /usr/bin/systemctl`)
	deploy("mute", 4, well)
	w.sh(t, w1, "mv /usr/bin/systemctl.real /usr/bin/systemctl")

	deploy("good", 0, well)

	// An old failure is old only until it has been repaired.
	w.sh(t, w1, "systemctl start job || :")
	deploy("shop", 4, "active active failed inactive")
	w.sh(t, w1, "systemctl reset-failed job")
	deploy("job", 4, well)
	deploy("job", 4, well)
	w.sh(t, w1, "systemctl reset-failed job")
	deploy("job", 0, well)

	if err := w1.Kill(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := w1.Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.sh(t, w1, "await 'systemctl is-failed db'")
	// A dependent rejects the first secret after the reboot, and a way back removes the host's notes of that.
	deploy("shop", 4, "active active failed inactive")
	w.call(t, ".#early --settle-time 0s", 1, "")
	deploy("shop", 4, "active active failed inactive")
	w.call(t, ".#early --settle-time 0s", 1, "")
	deploy("good", 0, well)
}

// The secret's restart has all of units.
const kindsFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      pw = "/run/deploy-ssh-secrets/pw";
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      daemon = head: wanted "${head}\n[Service]\nExecStart=/bin/sleep infinity";
      units = {
        "picky.service" = daemon "[Service]\nExecCondition=/bin/grep -qv picky ${pw}";
        "asserts.service" = daemon "[Unit]\nAssertPathExists=${pw}";
        "blocked.service" = daemon "[Unit]\nRequires=pre.service\nAfter=pre.service";
        "quits.service" = wanted "[Service]\nExecStart=/bin/sh -c 'grep -qsv quits ${pw} || exit 0; exec sleep infinity'";
        "stopped.service" = wanted "[Service]\nExecStart=/bin/sh -c 'trap \"exit 0\" TERM; while :; do sleep 1; done'";
        "render.service" = wanted "[Service]\nType=oneshot\nExecStart=/bin/cp ${pw} /run/rendered";
        "script.service" = wanted "[Service]\nExecStart=-/bin/cp ${pw} /run/copied";
        "nightly.service".text = "[Service]\nType=oneshot\nExecStart=/bin/touch /run/nightly";
      };
      node = name: {
        name = "w1"; host = "w1"; secrets.pw = { file = "/root/pw"; restartUnits = builtins.attrNames units; };
        after = [ { name = "health"; check.run = "! grep -s sick /run/rendered"; always = true; } { name = "rival"; run = "[ ! -e /run/rival ] || sh /run/rival ${pw}"; always = true; } ];
        toplevel = mkToplevel { inherit name; units = units // {
          "user.service" = daemon "[Unit]\nDefaultDependencies=no\nRequires=render.service\nAfter=render.service\n[Service]\nExecStartPre=/bin/cp /run/rendered /run/user-has\nExecStartPre=/bin/sh -c '! rm /run/slow || exec sleep 80'";
          "once.service" = wanted "[Unit]\nRequires=asserts.service\nAfter=asserts.service\nConditionPathExists=!/root/once\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/touch /root/once";
          "pre.service".text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/bin/test -e ${pw}";
          "fussy.service" = daemon "[Unit]\nRequires=asserts.service\n[Service]\nExecCondition=/bin/grep -qv fussy ${pw}";
          "worker.service" = daemon "[Unit]\nRequires=script.service";
          "nightly.timer" = wanted "[Timer]\nOnActiveSec=1d";
        }; };
      };
      after = [ { name = "health"; check.run = "false"; autoRollback = true; } ];
    in {
      first = mkToplevel { name = "first"; };
      nodes = [ (node "second") ];
      third = [ (node "third") ];
      rejected = [ (node "rejected" // { secrets = { }; inherit after; }) ];
      early = [ (node "early" // { before = [ { name = "fails"; run = "false"; } ]; }) ];
      bad = [ (node "bad" // { inherit after; }) ];
      slow = [ (node "slow" // { after = [ { name = "slow start"; run = "touch /run/slow; systemctl restart --no-block user; while [ -e /run/slow ]; do sleep 0.1; done"; } ] ++ after; }) ];
    };
}
`

func TestKindsOfUnitsWithASecret(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, kindsFlake)
	w, w1 := &stepsWorld{planner{r: r}}, r.Host("w1")
	deploy := func(secret string, code int, states string, words ...string) {
		t.Helper()
		w.sh(t, r.Deployer, "umask 077; echo password-"+secret+" >/root/pw")
		has(t, w.call(t, ".#nodes --settle-time 500ms --json", code, "").Stdout, words...)
		w.sh(t, w1, "systemctl is-active blocked")
		want(t, "units with "+secret, w.sh(t, w1, "systemctl is-active picky asserts quits user stopped | xargs"), states)
		want(t, "what the jobs have read", w.sh(t, w1, "cat /run/rendered /run/copied /run/nightly 2>/dev/null | xargs"), "password-"+secret+" password-"+secret)
		w.sh(t, w1, "test ! -e /run/nightly")
	}
	deploy("good", 0, "active active active active active")
	w.sh(t, w1, "systemctl start nightly; rm /run/nightly; systemctl stop stopped worker")
	deploy("picky", 4, "inactive active active active inactive")
	const job = "systemctl -P InvocationID show script"
	run := w.sh(t, w1, job)
	deploy("picky", 4, "inactive active active active inactive")
	want(t, "the start of a job that has its secret", w.sh(t, w1, job), run)
	want(t, "a dependent that was stopped", w.sh(t, w1, "systemctl -P ActiveState show worker"), "inactive")
	deploy("quits", 4, "active active inactive active inactive")
	deploy("good", 0, "active active active active inactive", "their condition fails: stopped.service")

	deploy("fussy", 0, "active active active active inactive", "their condition fails: stopped.service, fussy.service")
	deploy("sick", 1, "active active active active inactive", "after-failed")
	deploy("good", 0, "active active active active inactive")
	w.sh(t, w1, "systemctl is-active fussy")

	// Somebody changes the secret during a step.
	w.sh(t, w1, `echo 'echo other >$1' >/run/rival`)
	deploy("good", 4, "active active active active inactive", "these secrets were changed or removed during the deploy: pw")
	// The whole folder goes, or the host refuses to tidy it.
	w.sh(t, w1, `echo 'umount -l ${1%/*}; rm -r ${1%/*}' >/run/rival`)
	deploy("good", 4, "active active active active inactive", "has lost all its secrets", "secrets are not as the map declares them", "Find out what changed them")
	w.sh(t, w1, `echo 'chmod 755 ${1%/*}; echo other >$1' >/run/rival`)
	deploy("good", 4, "active active active active inactive", "these secrets were changed or removed during the deploy: pw")

	if err := w1.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.sh(t, w1, "await 'systemctl is-failed render'")
	deploy("good", 0, "active active active active active")

	// The switch starts the job, which restarts none of its dependents.
	const dependent = "systemctl -P InvocationID show user"
	run = w.sh(t, w1, dependent)
	w.sh(t, r.Deployer, "echo password-new >/root/pw")
	w.call(t, ".#third --settle-time 500ms", 0, "")
	if w.sh(t, w1, dependent) == run {
		t.Error("user.service runs on with what the job had made of the old secret")
	}

	has(t, w.call(t, ".#rejected --settle-time 500ms --json", 1, "").Stdout, `"verdict":"returned"`)
	want(t, "a secret that only the rejected system has dropped", w.sh(t, w1, "cat /run/deploy-ssh-secrets/pw"), "password-new")

	w.sh(t, r.Deployer, "echo password-bad >/root/pw")
	has(t, w.call(t, ".#bad --settle-time 500ms --json", 1, "").Stdout, `"verdict":"returned"`)
	want(t, "what a dependent has after the way back", w.sh(t, w1, "cat /run/user-has"), "password-new")
	has(t, w.call(t, ".#slow --settle-time 500ms --json", 1, "").Stdout, `"verdict":"returned"`)
	want(t, "what a dependent has that was still starting", w.sh(t, w1, "cat /run/user-has"), "password-new")

	// One change fails after the restart, and the next one before it.
	w.sh(t, r.Deployer, "echo password-picky >/root/pw")
	w.call(t, ".#third --settle-time 500ms", 4, "")
	w.sh(t, r.Deployer, "echo password-other >/root/pw")
	has(t, w.call(t, ".#early --settle-time 500ms --json", 1, "").Stdout, "the host has its old secrets again; this may also undo the changes of an earlier deploy")
	want(t, "the secret and a dependent after two changes", w.sh(t, w1, "cat /run/deploy-ssh-secrets/pw /run/user-has | xargs"), "password-new password-new")
}
