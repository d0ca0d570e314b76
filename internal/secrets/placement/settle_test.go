package placement

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/util/scripttest"
)

const (
	inactive  = scripttest.Inactive
	failed    = scripttest.Failed
	skipped   = inactive + "ConditionResult=no "
	done      = inactive + "Type=oneshot "
	ended     = inactive + "ExecMainExitTimestampMonotonic=5 ActiveExitTimestampMonotonic=5 "
	wanted    = "WantedBy=multi-user.target "
	restarted = "InvocationID=second "
)

// settle returns what the script asks systemd to do, and what it reports.
func (h *scriptHost) settle(how Settling, secrets ...file) []string {
	how.Toplevel = "/nix/store/old"
	renewed, err := setOf(secrets...).Settle(h.t.Context(), h, how)
	h.must(err)
	var story []string
	for _, call := range h.Calls("systemctl --no-block", "systemctl reset-failed", "chown") {
		story = append(story, strings.NewReplacer("systemctl ", "", "--no-block ", "", "-- ", "").Replace(call))
	}
	for _, unit := range renewed.Restarted {
		story = append(story, fmt.Sprintf("%s: %s, then %s", unit.Name, unit.Before, unit.After))
	}
	add := func(label string, names []string) {
		if len(names) > 0 {
			story = append(story, label+": "+strings.Join(names, " "))
		}
	}
	add("absent", renewed.Absent)
	add("stopped", renewed.Stopped)
	add("busy", renewed.Busy)
	add("broken", renewed.Broken)
	add("failed", renewed.After.FailedUnits)
	return story
}

func TestWhichUnitsRestart(t *testing.T) {
	for _, tt := range []struct {
		name string
		// uses are the units whose secret has changed during their first run.
		uses          string
		files         tree
		before, after units
		want          []string
	}{{
		name:   "none that is up to date, or down on purpose",
		uses:   "gone job new stopped unwanted",
		before: units{"job": done, "new": restarted, "stopped": inactive + wanted, "unwanted": inactive + "WantedBy=stopped"},
		want:   []string{"absent: gone", "stopped: stopped"},
	}, {
		name:   "running units, and how that ends",
		uses:   "a b c d e",
		before: units{"a": "", "b": "", "c": "", "d": "", "e": ""},
		after:  units{"a": restarted, "b": failed, "c": "", "d": restarted + "NRestarts=1", "e": inactive + "AssertResult=no"},
		want: []string{"restart a b c d e", "a: active, then active", "b: active, then failed", "c: active, then not-restarted",
			"d: active, then restarting", "e: active, then failed", "failed: b"},
	}, {
		name:   "units that are down",
		uses:   "a b c d e",
		before: units{"a": failed + restarted, "b": skipped, "c": done + wanted, "d": ended + wanted, "e": inactive + wanted + "InvocationID="},
		after:  units{"a": "", "b": restarted, "c": done + restarted, "d": ended + restarted, "e": ""},
		want: []string{"reset-failed a", "restart a b c d", "start e",
			"a: failed, then active", "b: skipped, then active", "c: done, then done", "d: ended, then done", "e: inactive, then active"},
	}, {
		name:   "in the order of After=, also by way of a dependent",
		uses:   "app cache db",
		before: units{"app": "After=db.target,other", "cache": "After=app", "db": "RequiredBy=db.target", "db.target": wanted + "After=db"},
		after:  units{"app": restarted, "cache": restarted, "db": restarted},
		want:   []string{"restart db app cache", "app: active, then active", "cache: active, then active", "db: active, then active", "db.target: active, then active"},
	}, {
		name:   "no running job of a timer",
		uses:   "borg.service daemon.service dump.service",
		before: units{"borg.service": "TriggeredBy=a.timer", "daemon.service": wanted + "TriggeredBy=b.timer", "dump.service": "ActiveState=activating TriggeredBy=c.timer"},
		after:  units{"daemon.service": restarted},
		want:   []string{"restart daemon.service", "daemon.service: active, then active", "busy: borg.service dump.service"},
	}, {
		name:   "a second try",
		files:  tree{".old/restarted": "a active x\nb active x\nc done x\n"},
		before: units{"a": inactive, "b": "ActiveState=activating", "c": ended},
		after:  units{"a": restarted},
		want:   []string{"start a", "a: active, then active", "b: active, then activating"},
	}, {
		name:   "after a rollback",
		uses:   "a b",
		files:  tree{".old/again": "b first\n"},
		before: units{"a": "", "b": ""},
		after:  units{"b": restarted},
		want:   []string{"restart b", "b: active, then active"},
	}, {
		name: "what is down with a failed unit",
		uses: "db",
		before: units{"db": failed + "RequiredBy=web,unwanted TriggeredBy=db.socket,db.timer", "web": inactive + wanted + "BoundBy=proxy",
			"proxy": inactive + wanted, "unwanted": inactive, "db.socket": inactive + wanted, "db.timer": inactive + wanted},
		after: units{"db": restarted, "db.socket": restarted, "web": "", "proxy": ""},
		want: []string{"reset-failed db db.socket", "restart db.socket db", "start web proxy", "db: failed, then active",
			"db.socket: failed, then active", "web: inactive, then active", "proxy: inactive, then active", "stopped: db.timer"},
	}, {
		name:   "dependents that a switch or a failed deploy has left behind",
		uses:   "db",
		files:  tree{".old/running": "first\n", ".unproven": "1\n"},
		before: units{"db": restarted + "RequiredBy=a,b,c,d", "a": wanted, "b": wanted + restarted, "c": failed + wanted, "d": inactive + wanted},
		after:  units{"a": restarted, "c": restarted},
		want:   []string{"reset-failed c", "restart a c", "a: active, then active", "c: failed, then active", "stopped: d"},
	}, {
		name:   "services that wait for secrets",
		files:  tree{"/etc/systemd/system/deploy-ssh-secrets.target": ""},
		before: units{"deploy-ssh-secrets.target": "Wants=a,b,c@deploy-ssh-secrets.service", "a": skipped, "b": "", "c@x.service": skipped},
		after:  units{"a": skipped, "c@x.service": restarted},
		want:   []string{"restart a c@x.service", "c@x.service: skipped, then active"},
	}} {
		onHosts(t, tt.name, func(t *testing.T, h *scriptHost) {
			note := ""
			for unit := range strings.FieldsSeq(tt.uses) {
				note += unit + " first\n"
			}
			h.put(tree{".old/units": note})
			h.put(tt.files)
			h.SetUnits(tt.before)
			h.SetUnitsOnStart(tt.after)
			if diff := cmp.Diff(tt.want, h.settle(Settling{Time: 5 * time.Second, Steady: true})); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if waited := h.Uptime() - scripttest.Uptime; waited != min(len(tt.after), 1)*5 {
				t.Errorf("it waited for %d s", waited)
			}
		})
	}
}

func TestSettle(t *testing.T) {
	onHosts(t, "late owners, and the notes for another try", func(t *testing.T, h *scriptHost) {
		h.put(tree{"a": "", "/var/b": "", ".late": "x", ".old/failed": "old\nrepaired\n"})
		h.SetUnitsOnStart(units{"app.service": restarted})
		got := h.settle(Settling{Failed: []string{"new", "old"}},
			file{name: "a", owner: "app", group: "web", mode: "440", units: []string{"app.service"}},
			file{name: "b", owner: "app", group: "web", mode: "644", path: "/var/b"})
		want := []string{"chown app:web " + Folder + "/a", "chown -h app:web /var/b", "restart app.service", "app.service: active, then active", "broken: new"}
		if diff := cmp.Diff(want, got); diff != "" || h.Mode(Folder+"/a") != 0o440 {
			t.Errorf("the mode is %o (-want +got):\n%s", h.Mode(Folder+"/a"), diff)
		}
		h.expect(tree{".late": absent, ".old/failed": "old\n", ".old/restarted": "app.service active first\n"})
	})
	onHosts(t, "second starts follow the restarts", func(t *testing.T, h *scriptHost) {
		h.put(tree{".old/units": "db first\nworker first\n"})
		h.SetUnits(units{"app": failed, "db": "", "loop": "NRestarts=3", "proxy": inactive + wanted, "worker": "After=app"})
		h.SetUnitsOnStart(units{"app": restarted, "db": restarted, "loop": restarted, "proxy": restarted, "worker": restarted})
		want := []string{"restart db", "reset-failed app loop proxy", "restart app loop proxy worker",
			"app: failed, then active", "db: active, then active", "loop: restarting, then active", "proxy: inactive, then active", "worker: active, then active"}
		if diff := cmp.Diff(want, h.settle(Settling{SecondStarts: []string{"app", "loop", "proxy"}})); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
	onHosts(t, "a job that never ends", func(t *testing.T, h *scriptHost) {
		h.put(tree{".old/units": "app.service first\n"})
		h.SetUnitsOnStart(units{"app.service": "Job=7"})
		h.prelude = "sleep() { command sleep 100; }"
		h.settle(Settling{})
		if waited := h.Uptime() - scripttest.Uptime; waited != 300 {
			t.Errorf("it waited for %d s", waited)
		}
	})
	onHosts(t, "a service that the activation has not waited for", func(t *testing.T, h *scriptHost) {
		h.SetUnits(units{"app.service": "StateChangeTimestampMonotonic=1000000000"})
		h.SetUnitsAt(scripttest.Uptime+4, units{"app.service": failed})
		if diff := cmp.Diff([]string{"failed: app.service"}, h.settle(Settling{Time: 5 * time.Second})); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
	onHosts(t, "systemd doesn't answer", func(t *testing.T, h *scriptHost) {
		h.put(tree{".old/units": "app.service first\n"})
		h.StandIn("systemctl", "exit 1")
		if _, err := setOf().Settle(t.Context(), h, Settling{}); err == nil {
			t.Error("it succeeded")
		}
	})
}

func TestOneRefusedUnitDoesNotKeepOthersFromRestarting(t *testing.T) {
	for version, restart := range map[string]string{
		"257": `for u; do if [ $u = bad ]; then echo 'Failed to restart bad: masked' >&2; else echo $u >>/run/restarted; fi; done`,
		"262": `case $* in *bad*) echo 'Failed to enqueue jobs: masked' >&2 ;; *) printf '%s\n' "$@" >>/run/restarted ;; esac`,
	} {
		onHosts(t, "systemd "+version, func(t *testing.T, h *scriptHost) {
			h.put(tree{".old/units": "web first\nbad first\ndb first\n"})
			h.SetUnits(units{"web": "", "bad": "", "db": ""})
			h.prelude = `exec 2>/run/complaints; timeout() { if [ "$4" = restart ]; then shift 5; ` + restart + `; else command timeout "$@"; fi; }`
			h.settle(Settling{})
			h.expect(tree{"/run/restarted": "db\nweb\n"})
			if complaints := h.Read("/run/complaints"); strings.Count(complaints, "masked") != 1 {
				t.Errorf("expected one complaint about the masked unit, got %q", complaints)
			}
		})
	}
}
