package scenario_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

// Each fault of the toplevels is a map of one node; good is one without fault.
const faultsFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      dying = seconds: { "late.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nExecStart=/bin/sh -c 'sleep ${toString seconds}; exit 3'\n"; }; };
      failing = { "old.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nType=oneshot\nExecStart=/bin/false\n"; }; };
      # A firewall that drops logins without a word: with established new ones alone, else
      # every packet. It is lifted with the unit, but not while /run/firewall-stays is there.
      drops = established: { "firewall.service" = { wantedBy = [ "multi-user.target" ]; text = ''
        [Service]
        Type=oneshot
        RemainAfterExit=yes
        ExecStart=/bin/sh -c 'for f in -4 -6; do ${if established then "for port in $(ss -Htn state established sport = :2201 | sed s/.*://); do ip $f rule add pref 76 ipproto tcp sport 2201 dport $port lookup main; done; " else ""}ip $f rule add pref 77 ipproto tcp sport 2201 blackhole; done'
        ExecStop=/bin/sh -c '[ -e /run/firewall-stays ] || for f in -4 -6; do for p in 76 77; do while ip $f rule del pref $p 2>/dev/null; do :; done; done; done'
      ''; }; };
      # A service that each of these systems changes and that says nothing about itself: a deploy watches it
      # for as long as --settle-time says.
      watched = name: { "watched.service" = service "[Service]\nSyslogIdentifier=${name}\nExecStart=/bin/sleep infinity\n"; };
      # Services of the last Perl form of the switch, each changed with its number. While there is a
      # /run/break, flaky does not start, which app requires, and keeps does not reload.
      service = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      related = { version ? 1, lone ? 1, more ? { } }: toplevels.mkToplevel {
        name = "related-${toString version}${toString lone}";
        generation = "perl";
        units = {
          "flaky.service" = service "[Service]\nExecStartPre=/bin/sh -c '! test -e /run/break'\nExecStart=/bin/sleep infinity\n";
          "app.service" = service "[Unit]\nRequires=flaky.service\nAfter=flaky.service\n[Service]\nExecStart=/bin/sleep 1000${toString version}\n";
          "keeps.service" = service "[Service]\nX-ReloadIfChanged=true\nExecStart=/bin/sleep infinity\nExecReload=/bin/sh -c '! test -e /run/break && touch /run/reloaded-${toString version}'\n";
          "lone.service" = service "[Service]\nExecStart=/bin/sleep 2000${toString lone}\n";
        } // more;
      };
      # A daemon that ends after some time, and a socket.
      active = { seconds, port }: {
        "daemon.service" = service "[Service]\nExecStart=/bin/sleep ${seconds}\n";
        "talks.socket" = { wantedBy = [ "multi-user.target" ]; text = "[Socket]\nListenStream=${port}\nAccept=yes\n"; };
        "talks@.service" = { wantedBy = [ ]; text = "[Service]\nExecStart=/bin/echo hello\nStandardOutput=socket\n"; };
      };
      first = toplevels.mkToplevel { name = "first"; inhibitors.dbus-implementation = "dbus"; };
      node = toplevel: [ { name = "web1"; host = "web1"; inherit toplevel; ssh.options = [ "Port=2201" ]; } ];
    in
    builtins.mapAttrs (_: node) (import ./toplevels/examples-of-faults.nix toplevels)
    // {
      inherit first;
      same = node first;
      putsFile = map (n: n // { after = [ { name = "motd"; put = { path = "/root/motd"; file = "/root/motd"; }; } ]; }) (node (toplevels.mkToplevel { name = "puts-file"; }));
      good = node (toplevels.mkToplevel { name = "good"; units = watched "good"; });
      other = node (toplevels.mkToplevel { name = "other"; web.page = "other\n"; units = watched "other"; });
      related = {
        first = related { };
        second = node (related { version = 2; });
        lone = node (related { version = 2; lone = 2; });
        fresh = node (related { version = 2; lone = 3; more = active { seconds = "infinity"; port = "7001"; } // { "fresh.service" = service "[Service]\nExecStart=/bin/sleep infinity\n"; }; });
      };
      ends = node (toplevels.mkToplevel { name = "ends"; units = active { seconds = "1"; port = "7002"; }; });
      ignored = [ (builtins.head (node (toplevels.mkToplevel { name = "ignored"; faults.unit = "fails"; })) // { ignoreUnits = [ "fault.*" ]; }) ];
      # Two nodes for one host: web1 inherits, and own overrides.
      layered = {
        rollout.maxFailures = 0;
        defaults.deploy = { confirmTimeout = "7m"; buildOnTarget = true; };
        nodes = node (toplevels.mkToplevel { name = "layered"; })
          ++ map (n: n // { name = "own"; deploy = { confirmTimeout = "0"; buildOnTarget = false; }; }) (node (toplevels.mkToplevel { name = "own"; }));
      };
      elevated.sudo = { defaults.elevate = "sudo"; nodes = node (toplevels.mkToplevel { name = "sudo"; }); };
      # A unit that dies some seconds after its start.
      dies6 = node (toplevels.mkToplevel { name = "dies6"; units = dying 6; });
      # Services that say nothing about themselves and die 0.5, 2 and 4 s after their start, one that a timer
      # starts, one that dies again and again and runs at most moments, one that waits for its next start, and a
      # long start that ends well.
      late = node (toplevels.mkToplevel { name = "late"; units = builtins.listToAttrs (map (type: {
        name = "${type}.service";
        value = service "[Service]\nType=${type}\nExecStart=/bin/sh -c 'sleep ${{ idle = "0.5"; exec = "2"; simple = "4"; }.${type}}; exit 3'\n";
      }) [ "idle" "exec" "simple" ]) // {
        "timed.timer" = service "[Timer]\nOnActiveSec=1\nAccuracySec=1ms\n";
        "timed.service" = { wantedBy = [ ]; text = "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'sleep 2; exit 3'\n"; };
        "loops.service" = service "[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=always\nExecStart=/bin/sh -c 'sleep 2; exit 3'\n";
        "flaps.service" = service "[Service]\nRestart=always\nRestartSec=600\nExecStart=/bin/sh -c 'sleep 2; exit 3'\n";
        "long.service" = service "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sleep 2\n";
      }; });
      lateLoader = node (toplevels.mkToplevel { name = "late-loader"; faults = { loader = "slow"; loaderSeconds = 4; }; units = watched "late-loader" // {
        "returns.service" = service "[Service]\nType=notify\nNotifyAccess=all\nRestart=always\nExecStart=/bin/sh -c 'systemd-notify --ready; exec sleep infinity'\n";
      }; });
      old = node (toplevels.mkToplevel { name = "old"; units = failing; });
      oldDies = node (toplevels.mkToplevel { name = "old-dies"; units = failing // dying 2; });
      oldActivate = node (toplevels.mkToplevel { name = "old-activate"; units = failing; faults.activate = "fails"; });
      billing = node (toplevels.mkToplevel { name = "billing"; units."billing.service" = service "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo no database on port 5432; sleep 1; exit 1'\n"; });
      broken2 = node (toplevels.mkToplevel { name = "broken2"; faults.unit = "fails"; });
      blind = node (toplevels.mkToplevel { name = "blind"; units = dying 2 // { "blinds.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nType=oneshot\nExecStart=/bin/sh -c '(sleep 1; chmod -x /usr/bin/systemctl) &'\nKillMode=none\n"; }; }; });
      grub = node (toplevels.mkToplevel { name = "grub"; loader = "grub"; });
      grubSpecs = node (toplevels.mkToplevel { name = "grub-specs"; loader = "grub"; specialisation.rescue = toplevels.mkToplevel { name = "rescue"; }; });
      extlinux = node (toplevels.mkToplevel { name = "extlinux"; loader = "extlinux"; });
      initScript = node (toplevels.mkToplevel { name = "init-script"; loader = "init-script"; });
      counting = node (toplevels.mkToplevel { name = "counting"; loader = "systemd-boot-counting"; });
      counting2 = node (toplevels.mkToplevel { name = "counting2"; loader = "systemd-boot-counting"; });
      contained = node (toplevels.mkToplevel { name = "contained"; container = true; faults.activateSeconds = 3; });
      external = node (toplevels.mkToplevel { name = "external"; loader = "external"; });
      externalFails = node (toplevels.mkToplevel { name = "external-fails"; loader = "external"; faults.loader = "fails"; });
      starting = node (toplevels.mkToplevel {
        name = "starting";
        units."starts-slowly.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nType=oneshot\nExecStart=/bin/sleep 8\n"; };
      });
      slower = node (toplevels.mkToplevel { name = "slower"; faults.activateSeconds = 6; });
      bulky = node (toplevels.mkToplevel { name = "bulky"; payload.incompressible = 20000000; });
      slow = node (toplevels.mkToplevel { name = "slow"; faults.activateSeconds = 8; units = watched "slow"; });
      slowPage = node (toplevels.mkToplevel { name = "slow-page"; web.page = "slow\n"; faults.activateSeconds = 8; });
      dropsNew = node (toplevels.mkToplevel { name = "drops-new"; units = drops true // watched "drops-new"; });
      locksLater = node (toplevels.mkToplevel { name = "locks-later"; units."keys.service" = service
        "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/rm /run/lock-out\nExecStart=/bin/mv /root/.ssh /root/away\nExecStop=/bin/mv /root/away /root/.ssh\n"; });
      dropsAll = { defaults.deploy.confirmTimeout = "5s"; nodes = node (toplevels.mkToplevel { name = "drops-all"; units = drops false; }); };
      # Its unit starts as long as /run/broken is missing.
      fragile = node (toplevels.mkToplevel { name = "fragile"; units."fragile.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c '! test -e /run/broken'\n"; }; });
      big = node (toplevels.mkToplevel { name = "big"; payload.compressible = 20971520; });
    };
}
`

// faultsWorld is one target that runs and boots the system first.
func faultsWorld(t *testing.T) (scenario.World, *rig.Rig) {
	t.Helper()
	return faultsWorldOf(t, "first", func(*rig.Target) {})
}

// faultsWorldOf is one target that runs and boots the system of an attribute.
func faultsWorldOf(t *testing.T, first string, change func(*rig.Target)) (scenario.World, *rig.Rig) {
	t.Helper()
	target := rigworld.Target("web1", 2201)
	change(&target)
	r := rigworld.StartDeployer(t, rig.Config{Targets: []rig.Target{target}}, faultsFlake)
	toplevel, err := rigworld.BuildToplevel(t.Context(), r, ".#"+first)
	if err == nil {
		err = rigworld.Install(t.Context(), r, toplevel, r.Targets...)
	}
	if err != nil {
		t.Fatal(err)
	}
	return scenario.World{
		Deployer: rigworld.Machine{Host: r.Deployer}, Flake: rigworld.Flake, Program: rigworld.Program, ClientConfig: rigworld.ClientConfig,
		Targets: []scenario.Target{{Machine: rigworld.Machine{Host: r.Host("web1")}, Node: "web1", Host: "web1", Port: 2201}},
	}, r
}

// row is a row of the fault matrix.
type row struct {
	// fault names what goes wrong, and where.
	fault string
	// weekly leaves the row out of CI. Later rows must not depend on it.
	weekly bool
	// attribute is the map that is deployed; flags and env are the call's.
	attribute, flags, env string
	// before and after are done on the rig around the deploy.
	before, after func(context.Context) error
	// during is done once the switch's log has the text at.
	at     string
	during func(context.Context) error
	want   verdict.Verdict
	code   int
	// reason is what the result's reason must hold.
	reason string
	// note is what one of its notes must hold.
	note string
	// stays says that the host runs and boots what it did before.
	stays bool
	// check, if not nil, looks at the result and the host.
	check func(context.Context, scenario.Result) error
}

// matrix collects the rows for the table that -v prints.
var matrix struct {
	sync.Mutex
	table strings.Builder
}

func TestMain(m *testing.M) {
	code := m.Run()
	if testing.Verbose() && matrix.table.Len() > 0 {
		w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
		fmt.Fprint(w, "\nGOAL\tLAST PHASE\tFAULT\tVERDICT\tEXIT\tTIME TO VERDICT\n"+matrix.table.String())
		w.Flush()
	}
	os.Exit(code)
}

// play deploys each row in turn on one rig. Every row must get the true verdict, and a good
// verdict needs a host that runs and boots the system.
func play(t *testing.T, w scenario.World, web1 *rig.Host, rows []row) {
	t.Helper()
	for _, tt := range rows {
		t.Run(tt.fault, func(t *testing.T) {
			if tt.weekly {
				tooltest.Weekly(t)
			}
			ctx := t.Context()
			before := running(t, ctx, web1)
			if tt.before != nil {
				if err := tt.before(ctx); err != nil {
					t.Fatal(err)
				}
			}
			during := make(chan error, 1)
			if tt.during == nil {
				during <- nil
			} else {
				// An earlier run's log would pass for this one's.
				if _, err := web1.Sh(ctx, "rm -rf /run/deploy-ssh/*-*"); err != nil {
					t.Fatal(err)
				}
				go func() {
					_, err := web1.Sh(ctx, "await \"grep -a -e '"+tt.at+"' /run/deploy-ssh/*-*/*.log\"")
					if err == nil {
						err = tt.during(ctx)
					}
					during <- err
				}()
			}
			began := time.Now()
			got, err := w.Result(ctx, tt.attribute, tt.env, "web1", "--settle-time 0.5s", tt.flags)
			took := time.Since(began)
			if err := <-during; err != nil {
				t.Errorf("during the switch: %v", err)
			}
			if tt.after != nil {
				if err := tt.after(ctx); err != nil {
					t.Error(err)
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			matrix.Lock()
			fmt.Fprintf(&matrix.table, "%s\t%s\t%s\t%s\t%d\t%.1fs\n", goal(tt.flags), got.Phase, tt.fault, got.Verdict, got.Code, took.Seconds())
			matrix.Unlock()
			notes := strings.Join(got.Notes.Whole(), "\n")
			if got.Verdict != tt.want || got.Code != tt.code || !strings.Contains(got.Reason.Whole(), tt.reason) || !strings.Contains(notes, tt.note) {
				t.Errorf("%s (%s), exit code %d, notes %q; want %s with %q, exit code %d, a note with %q\n%s",
					got.Verdict, got.Reason.Whole(), got.Code, notes, tt.want, tt.reason, tt.code, tt.note, got.Stderr)
			}
			if tt.check != nil {
				if err := tt.check(ctx, got); err != nil {
					t.Error(err)
				}
			}
			// Whatever else has failed, a host that lets us in must not go back later.
			if _, err := web1.Sh(ctx, noWayBack); err != nil {
				t.Errorf("the host still waits for a login: %v", err)
			}
			after := running(t, ctx, web1)
			if tt.stays && after != before {
				t.Errorf("the host was changed: %s, before: %s", after, before)
			}
			whole := fmt.Sprintf("runs %s, boots %[1]s, lists []", got.Toplevel)
			if (got.Verdict == verdict.Switched || got.Verdict == verdict.Unchanged) && !strings.Contains(tt.flags, "--goal") && after != whole {
				t.Errorf("FALSE SUCCESS: %s of %s, but the host %s", got.Verdict, got.Toplevel, after)
			}
		})
	}
}

// running is what a host runs and boots, read without the program.
func running(t *testing.T, ctx context.Context, h *rig.Host) string {
	t.Helper()
	out, err := h.Sh(ctx, `printf 'runs %s, boots %s, lists [%s]' "$(readlink -f /run/current-system)" "$(`+toplevels.BootLoader+`)" "$(ls /run/nixos | grep -- -list)"`)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// on is a step that runs a script on a host.
func on(h *rig.Host, script string) func(context.Context) error {
	return func(ctx context.Context) error { _, err := h.Sh(ctx, script); return err }
}

// hold is a script that holds the lock for some seconds, as somebody else's switch does.
const hold = `mkdir -p /run/nixos; setsid flock /run/nixos/switch-to-configuration.lock sleep %d >/dev/null 2>&1 </dev/null &
await '[ -e /run/nixos/switch-to-configuration.lock ] && ! flock -n /run/nixos/switch-to-configuration.lock true'`

// budget is a small retry budget.
const budget = "--lock-attempts 3 --lock-interval 0.2s"

// goal is the goal that flags name.
func goal(flags string) string {
	if _, rest, ok := strings.Cut(flags, "--goal "); ok {
		name, _, _ := strings.Cut(rest, " ")
		return name
	}
	return "switch"
}
