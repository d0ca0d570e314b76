package scenario_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// replicasFlake has a pair of databases in several versions. Each takes a second to start, and crashes while /run/crash exists.
const replicasFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      system = label: toplevels.mkToplevel {
        name = "db";
        inherit label;
        units."db.service" = {
          wantedBy = [ "multi-user.target" ];
          text = ''
            [Unit]
            StartLimitIntervalSec=0
            [Service]
            Environment=VERSION=${label}
            ExecStartPre=/bin/sleep 1
            ExecStart=/bin/sh -c 'if [ -e /run/crash ]; then sleep 1; exit 1; fi; exec sleep infinity'
            Restart=on-failure
            RestartPreventExitStatus=KILL
          '';
        };
        units."dump.service".text = "[Service]\nType=oneshot\nExecStart=/bin/false\n";
        units."dump.timer" = { wantedBy = [ "multi-user.target" ]; text = "[Timer]\nOnActiveSec=1d\n"; };
      };
      pair = label: let node = {
        toplevel = system label;
        tags = [ "db" ];
        deploy.settleTime = "0";
        after = [ { name = "answers"; check.run = "test ! -e /run/sick"; } ];
      }; in { rollout = { parallel = 0; maxUnavailable.db = 1; }; db1 = node; db2 = node; };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      v2 = pair "v2"; v3 = pair "v3"; v4 = pair "v4"; v5 = pair "v5";
      alone = pair "v4" // { db2 = { tags = [ "db" ]; toplevel = abort "db2 is evaluated"; after = (pair "v4").db2.after; }; };
    };
}
`

func TestReplicas(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("db1", 22), rigworld.Target("db2", 22)}}, replicasFlake)
	w, db2 := rolloutWorld{r}, r.Host("db2")
	must := func(t *testing.T, h *rig.Host, script string) {
		t.Helper()
		if out, err := h.Sh(t.Context(), script); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
	// deploys also checks that db1's reason says something, and that the two hosts were not changed at the same time.
	deploys := func(t *testing.T, command, want, says string) {
		t.Helper()
		records, errs, code := w.call(t, "deploy-ssh "+command)
		got, by := outcomes(records)
		isHeld := strings.Contains(want, "not-started")
		if strings.Join(got, ", ") != want || !strings.Contains(by["db1"].Reason.Whole(), says) || (code != 0) != isHeld {
			t.Fatalf("%s: exit code %d, %q: %s\n%s", command, code, got, by["db1"].Reason.Whole(), errs)
		}
		changing := ""
		for _, record := range records {
			switch p := record.Progress; {
			case record.Phase != nil && record.Phase.Name == report.Finalize:
				changing = ""
			case p != nil && p.Phase == report.Switch && changing != "" && changing != p.Node:
				t.Errorf("%s: %s switches beside %s", command, p.Node, changing)
			case p != nil && p.Phase == report.Switch:
				changing = p.Node
			}
		}
	}
	const both = "db1 switched, db2 switched"
	deploys(t, "apply .#v2", both, "")

	must(t, db2, "systemctl start dump; systemctl kill -s KILL db; await 'systemctl is-failed db'")
	deploys(t, "apply .#alone db1", "db1 not-started", "db2 is unavailable (db.service failed)")
	deploys(t, "apply .#v3", both, "") // db2 goes first, and is repaired

	runWeekly(t, "a saved plan keeps its limit", func(t *testing.T) {
		must(t, db2, "touch /run/sick")
		must(t, r.Deployer, "cd "+rigworld.Flake+`; deploy-ssh plan .#alone db1 --out /root/strict.plan | tr -s ' \n' ' ' | grep -F 'the check "answers" fails' &&
			deploy-ssh plan .#alone db1 --max-unavailable db=2 --out /root/loose.plan`)
		deploys(t, "apply --plan /root/strict.plan", "db1 not-started", `the check "answers" fails`)
		deploys(t, "apply --plan /root/loose.plan --max-unavailable db=1", "db1 not-started", `the check "answers" fails`)
		deploys(t, "apply --plan /root/loose.plan", "db1 switched", "")
		deploys(t, "rollback .#v3 db1", "db1 switched", "")
		must(t, db2, "rm /run/sick")
	})
	runWeekly(t, "a crash loop, and a retry", func(t *testing.T) {
		must(t, db2, "touch /run/crash; systemctl restart db; await '[ $(systemctl -P NRestarts show db) -gt 1 ]'")
		deploys(t, "apply .#v5 db1", "db1 not-started", "db.service failed")
		must(t, db2, "rm /run/crash; systemctl restart db")
		deploys(t, "apply .#v5 --retry-failed", "db1 switched", "")
	})
	runWeekly(t, "a stopped replica, and a rollback", func(t *testing.T) {
		must(t, db2, "systemctl stop db")
		deploys(t, "apply .#v4 db1", "db1 not-started", "db.service")
		deploys(t, "apply .#v4", both, "")

		must(t, db2, "systemctl kill -s KILL db; await 'systemctl is-failed db'")
		records, errs, code := w.call(t, "deploy-ssh rollback .#v4 @db --yes")
		first := slices.IndexFunc(records, func(r report.Record) bool { return r.Progress != nil && r.Progress.Phase == report.Switch })
		if code != 0 || first < 0 || records[first].Progress.Node != "db2" {
			t.Errorf("expected the broken db2 to be rolled back first, got exit code %d and\n%s", code, errs)
		}
	})
	runWeekly(t, "a rollback spares the last healthy replica", func(t *testing.T) {
		must(t, db2, "touch /run/crash; systemctl restart db; await '[ $(systemctl -P NRestarts show db) -gt 1 ]'")
		for range 2 {
			records, errs, code := w.call(t, "deploy-ssh rollback .#v4 @db --yes")
			if _, by := outcomes(records); code != 1 || !strings.Contains(by["db1"].Reason.Whole(), "would restart db.service") {
				t.Fatalf("expected db1 to be spared, got exit code %d and %q\n%s", code, by["db1"].Reason.Whole(), errs)
			}
		}
		deploys(t, "rollback .#v4 db1 --yes", "db1 switched", "")
		must(t, db2, "rm /run/crash; systemctl restart db")
	})
	runWeekly(t, "reboots", func(t *testing.T) {
		must(t, db2, "systemctl start dump; systemctl is-failed dump")
		deploys(t, "apply .#v5 --reboot --strategy lockstep", "db1 not-started, db2 not-started", "lockstep would change db1, db2 together")
		deploys(t, "apply .#v5 --reboot", both, "")
	})
}
