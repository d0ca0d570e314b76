package placement

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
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
	renewed, err := setOf(secrets...).Settle(h.t.Context(), h, &how)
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

// Package restarts has the tables of the rules. These rows show that the scripts print each fact that those need, and obey.
func TestScriptsReportAndRestart(t *testing.T) {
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
		name:   "states that systemd has no word for",
		uses:   "a b",
		before: units{"a": "", "b": ""},
		after:  units{"a": restarted + "NRestarts=1", "b": inactive + "AssertResult=no"},
		want:   []string{"restart a b", "a: active, then restarting", "b: active, then failed"},
	}, {
		name:   "a dependent with a backslash, and no early target",
		uses:   "db",
		before: units{"db": `RequiredBy="a\\x2db",sysinit.target`, `a\x2db`: wanted, "sysinit.target": wanted + "RequiredBy=app.service"},
		after:  units{"db": restarted},
		want:   []string{"restart db", "db: active, then active", `a\x2db: active, then active`},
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
		if _, err := setOf().Settle(t.Context(), h, &Settling{}); err == nil {
			t.Error("it succeeded")
		}
	})
}

// cutOff loses the connection once, at one of its scripts.
type cutOff struct {
	*scriptHost
	// left counts the scripts before that one. With isRun, the host runs it and only the answer is lost.
	left  int
	isRun bool
}

func (c *cutOff) Run(ctx context.Context, script remote.Script) error {
	if c.left--; c.left != -1 {
		return c.scriptHost.Run(ctx, script)
	}
	if c.isRun {
		c.must(c.scriptHost.Run(ctx, script))
	}
	return &remote.Error{Kind: remote.Lost}
}

func TestEachUnitRestartsOnceWhereverTheConnectionIsLost(t *testing.T) {
	for name, cut := range map[string]cutOff{"after the survey": {isRun: true}, "before the restarts": {left: 1}, "by a restart": {left: 1, isRun: true}} {
		onHosts(t, name, func(t *testing.T, h *scriptHost) {
			cut := cut
			cut.scriptHost = h
			h.put(tree{"a": "", ".old/units": "tunnel first\n"})
			h.SetUnits(units{"tunnel": "", "stale": ""})
			h.SetUnitsOnStart(units{"tunnel": restarted, "stale": restarted})
			set, how := setOf(), &Settling{Toplevel: "/nix/store/old", Stale: staleUnits("stale")}
			if _, err := set.Settle(t.Context(), &cut, how); !remote.IsLost(err) {
				t.Fatalf("the first try ended with %v", err)
			}
			renewed, err := set.Settle(t.Context(), &cut, how)
			h.must(err)
			want := []verdict.Restarted{{Name: "stale", Before: "active", After: "active"}, {Name: "tunnel", Before: "active", After: "active"}}
			if diff := cmp.Diff(want, renewed.Restarted); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if calls := h.Calls("systemctl --no-block"); len(calls) != 1 {
				t.Errorf("expected one restart, got %q", calls)
			}
		})
	}
	onHosts(t, "a survey leaves a late secret for the next try to find", func(t *testing.T, h *scriptHost) {
		h.put(tree{"a": ""})
		set := setOf(file{name: "a", owner: "app", group: "web", mode: "440", units: []string{"app.service"}})
		if _, err := set.Settle(t.Context(), &cutOff{scriptHost: h, isRun: true}, &Settling{}); err == nil || len(h.Calls("chown")) > 0 {
			t.Errorf("the error is %v, and the calls are %q", err, h.Calls("chown"))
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
