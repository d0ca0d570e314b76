package restarts

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// units describes each as "STATE [RUN] [KEY=VALUE...]". The run is "first" unless it is given. A comma stands for a space.
type units map[string]string

const wanted = " WantedBy=multi-user.target"

// lines is what say_graph prints about them.
func (all units) lines(label string) string {
	var text strings.Builder
	for name, description := range all {
		words, run := strings.Fields(description), "first"
		fmt.Fprintf(&text, "%s-property %s Id %s\n", label, name, name)
		for _, word := range words[1:] {
			if key, value, isProperty := strings.Cut(word, "="); isProperty {
				fmt.Fprintf(&text, "%s-property %s %s %s\n", label, name, key, strings.ReplaceAll(value, ",", " "))
			} else {
				run = word
			}
		}
		fmt.Fprintf(&text, "%s-state %s %s %s\n", label, name, words[0], run)
	}
	return text.String()
}

type example struct {
	name string
	// uses are the units whose secret has changed during their first run. notes are further facts, with semicolons between them.
	uses, notes string
	request     Request
	// after has the units that differ once they are steady, and said further lines of that answer.
	before, after units
	said          string
	want          []string
}

func (e example) plan(t *testing.T) Plan {
	t.Helper()
	answer := e.before.lines("before")
	for unit := range strings.FieldsSeq(e.uses) {
		answer += "changed " + unit + " first\n"
	}
	facts, err := ParseFacts(answer + strings.ReplaceAll(e.notes, "; ", "\n"))
	if err != nil {
		t.Fatal(err)
	}
	plan, err := Decide(facts, e.request)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// story is what the host is told, and what the deployer then reports.
func (e example) story(t *testing.T) (story []string) {
	t.Helper()
	add := func(label string, names []string) {
		if len(names) > 0 {
			story = append(story, label+" "+strings.Join(names, " "))
		}
	}
	plan := e.plan(t)
	for _, round := range []Round{plan.First, plan.Second} {
		add("reset", round.Reset)
		add("restart", round.Restart)
	}
	add("start", plan.StartAnyway)

	steady := maps.Clone(e.before)
	maps.Copy(steady, e.after)
	maps.DeleteFunc(steady, func(name, state string) bool { return state == "" || !slices.Contains(plan.Reported(), name) })
	answer := steady.lines("steady") + e.before.lines("lacking") + strings.ReplaceAll(e.said, "; ", "\n") + "\n"
	if len(plan.Followed()) > 0 {
		answer += e.before.lines("restarted")
	}
	aftermath, _ := ParseAftermath(answer)
	renewed := plan.Outcome(aftermath)
	for _, u := range renewed.Restarted {
		story = append(story, fmt.Sprintf("%s: %s, then %s", u.Name, u.Before, u.After))
	}
	add("absent:", renewed.Absent)
	add("stopped:", renewed.Stopped)
	add("busy:", renewed.Busy)
	add("own:", renewed.Own)
	add("starved:", renewed.Starved)
	add("broken:", renewed.Broken)
	return story
}

func check(t *testing.T, examples []example) {
	for _, e := range examples {
		t.Run(e.name, func(t *testing.T) {
			if diff := cmp.Diff(e.want, e.story(t)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

const again = "active second"

func TestWhichUnitsAreDue(t *testing.T) {
	check(t, []example{{
		name:   "none that is up to date, or down on purpose",
		uses:   "gone job new stopped unwanted",
		before: units{"gone": "absent -", "job": "done", "new": again, "stopped": "inactive" + wanted, "unwanted": "inactive - WantedBy=stopped"},
		want:   []string{"absent: gone", "stopped: stopped"},
	}, {
		name:   "units that are down",
		uses:   "a b c d e",
		before: units{"a": "failed second", "b": "skipped", "c": "done" + wanted, "d": "ended" + wanted, "e": "inactive -" + wanted},
		after:  units{"a": "active", "b": again, "c": "done second", "d": "ended second", "e": "active"},
		want: []string{"reset a", "restart a b c d",
			"a: failed, then active", "b: skipped, then active", "c: done, then done", "d: ended, then done", "e: inactive, then active"},
	}, {
		name:   "a second try",
		notes:  "restarted a active x; restarted b active x; restarted c done x; restarted d active x; restarted e active x",
		before: units{"a": "inactive", "b": "activating", "c": "ended", "d": "ended", "e": again},
		after:  units{"a": again, "d": again},
		want:   []string{"restart d", "a: active, then active", "b: active, then activating", "d: active, then active"},
	}, {
		name:   "a slow start that began before the change",
		notes:  "restarted a active x; ran-at-change first",
		before: units{"a": "activating"},
		after:  units{"a": again},
		want:   []string{"restart a", "a: active, then active"},
	}, {
		name:   "a unit that could not read its secret",
		notes:  "barred a",
		before: units{"a": "active"},
		after:  units{"a": again},
		want:   []string{"restart a", "a: active, then active"},
	}, {
		name:    "stale services, unless they have restarted since",
		request: Request{Stale: host.Stale{{Unit: "a", Invocation: "first"}, {Unit: "b", Invocation: "first"}}},
		before:  units{"a": "active", "b": again},
		after:   units{"a": again},
		want:    []string{"restart a", "a: active, then active"},
	}, {
		name:   "services that wait for secrets",
		notes:  "waiting a; waiting b; waiting c; waiting d",
		before: units{"a": "skipped", "b": "active", "c": "skipped", "d": "failed"},
		after:  units{"c": again},
		want:   []string{"restart a c", "c: skipped, then active"},
	}, {
		name:   "wanted services that are down, and name a secret which the host has lacked",
		notes:  "supplied failed; supplied skipped; supplied manual; supplied running",
		before: units{"failed": "failed" + wanted, "skipped": "skipped" + wanted, "manual": "failed", "running": "active" + wanted},
		after:  units{"failed": again, "skipped": again},
		want:   []string{"reset failed", "restart failed skipped", "failed: failed, then active", "skipped: skipped, then active"},
	}})
}

func TestDependents(t *testing.T) {
	leftBehind := units{"db": again + " RequiredBy=a,b,c,d", "a": "active" + wanted, "b": again + wanted, "c": "failed" + wanted, "d": "inactive" + wanted}
	check(t, []example{{
		name: "what is down with a failed unit",
		uses: "db",
		before: units{"db": "failed RequiredBy=web,unwanted TriggeredBy=db.socket,db.timer", "web": "inactive BoundBy=proxy" + wanted,
			"proxy": "inactive" + wanted, "unwanted": "inactive", "db.socket": "inactive" + wanted, "db.timer": "inactive" + wanted},
		after: units{"db": again, "db.socket": again, "web": "active", "proxy": "active"},
		want: []string{"reset db db.socket", "restart db.socket db", "db: failed, then active",
			"db.socket: failed, then active", "web: inactive, then active", "proxy: inactive, then active", "stopped: db.timer"},
	}, {
		name:   "those that a switch or a failed deploy has left behind",
		uses:   "db",
		notes:  "ran-at-change first; has-unproven yes",
		before: leftBehind,
		after:  units{"a": again, "c": again},
		want:   []string{"reset c", "restart a c", "a: active, then active", "c: failed, then active", "stopped: d"},
	}, {
		name:   "a key outside our folder",
		uses:   "db",
		notes:  "has-outside yes",
		before: leftBehind,
		after:  units{"c": again},
		want:   []string{"reset c", "restart c", "c: failed, then active", "stopped: d"},
	}, {
		name:   "old failures stay once the old secrets are back",
		uses:   "db",
		notes:  "has-unproven yes; restored yes",
		before: leftBehind,
	}, {
		name: "none by way of early targets, scopes or stopped units",
		uses: "db",
		before: units{"db": "active RequiredBy=sysinit.target,a.scope,off", "sysinit.target": "active RequiredBy=all" + wanted,
			"a.scope": "active" + wanted, "off": "inactive RequiredBy=all" + wanted, "all": "active" + wanted},
		after: units{"db": again},
		want:  []string{"restart db", "db: active, then active"},
	}, {
		name: "one that a running unit wants, in a cycle",
		uses: "db",
		before: units{"db": "active ConsistsOf=a,b", "a": "active UpheldBy=on PropagatesStopTo=db", "b": "active WantedBy=off",
			"on": "reloading", "off": "failed"},
		after: units{"db": again, "a": "inactive"},
		want:  []string{"restart db", "db: active, then active", "a: active, then inactive"},
	}, {
		name:   "their conditions",
		uses:   "db",
		before: units{"db": "failed RequiredBy=a,b,c", "a": "skipped" + wanted, "b": "active" + wanted, "c": "inactive" + wanted},
		after:  units{"db": again, "b": "skipped", "c": "skipped"},
		want:   []string{"reset db", "restart db", "start a", "db: failed, then active", "stopped: b"},
	}, {
		name: "what is down for a secret that stays missing",
		before: units{"key": "activating RequiredBy=app", "app": "inactive" + wanted, "web": "skipped" + wanted,
			"manual": "failed", "fine": "active" + wanted},
		said: "unsupplied key; unsupplied web; unsupplied manual; unsupplied fine",
		want: []string{"starved: web app"},
	}})
}

func TestOrder(t *testing.T) {
	check(t, []example{{
		name:   "by After=, also by way of a dependent",
		uses:   "app cache db",
		before: units{"app": "active After=db.target,other", "cache": "active After=app", "db": "active RequiredBy=db.target", "db.target": "active After=db" + wanted},
		after:  units{"app": again, "cache": again, "db": again},
		want:   []string{"restart db app cache", "app: active, then active", "cache: active, then active", "db: active, then active", "db.target: active, then active"},
	}, {
		name:   "a unit under an alias",
		uses:   "app sql",
		before: units{"app": "active After=db", "sql": "active Id=db"},
		after:  units{"app": again, "sql": again},
		want:   []string{"restart sql app", "app: active, then active", "sql: active, then active"},
	}, {
		name:    "second starts follow the restarts",
		uses:    "db worker",
		request: Request{SecondStarts: []string{"app", "gone", "loop", "proxy"}},
		before:  units{"app": "failed", "db": "active", "gone": "absent", "loop": "restarting", "proxy": "inactive" + wanted, "worker": "active After=app"},
		after:   units{"app": again, "db": again, "loop": again, "proxy": again, "worker": again},
		want: []string{"restart db", "reset app loop proxy", "restart app loop proxy worker", "app: failed, then active",
			"db: active, then active", "loop: restarting, then active", "proxy: inactive, then active", "worker: active, then active", "absent: gone"},
	}})

	plan := example{uses: "app db", before: units{"app": "inactive - After=db" + wanted, "db": "active RequiredBy=a", "a": "active" + wanted}}.plan(t)
	if diff := cmp.Diff([][]string{{"db", "app"}, {"db", "app", "a"}}, [][]string{plan.Guarded, plan.StartIfInactive}); diff != "" {
		t.Errorf("the units for the guard, and those to start (-want +got):\n%s", diff)
	}
}

func TestWhichUnitsAreSpared(t *testing.T) {
	ownService := func(state string) example {
		return example{
			name: "the deploy's own service, " + state, uses: "cache runner runner2", request: Request{OwnService: "runner"},
			before: units{"runner": state, "cache": "active RequiredBy=runner", "runner2": "active"},
			after:  units{"runner2": again},
			want:   []string{"restart runner2", "runner2: active, then active", "own: cache runner"},
		}
	}
	check(t, []example{ownService("active"), ownService("activating"), {
		name: "running jobs of timers",
		uses: "always.service borg.service daemon.service dump.service exited.service",
		before: units{"borg.service": "active TriggeredBy=a.timer", "dump.service": "activating TriggeredBy=a.timer",
			"daemon.service": "active TriggeredBy=a.timer" + wanted, "always.service": "active TriggeredBy=a.timer Restart=always",
			"exited.service": "active TriggeredBy=a.timer SubState=exited"},
		after: units{"always.service": again, "daemon.service": again, "exited.service": again},
		want: []string{"restart always.service daemon.service exited.service", "always.service: active, then active",
			"daemon.service: active, then active", "exited.service: active, then active", "busy: borg.service dump.service"},
	}})
}

func TestOutcome(t *testing.T) {
	lost := Request{Unanswered: Units{{"tunnel", Active, "first"}, {"app", Active, "first"}, {"tunnel", Active, "second"}}}
	check(t, []example{{
		name:   "how restarts end",
		uses:   "a b c d e",
		before: units{"a": "active", "b": "active", "c": "active", "d": "active", "e": "active"},
		after:  units{"a": again, "b": "failed", "d": "restarting second", "e": ""},
		want: []string{"restart a b c d e", "a: active, then active", "b: active, then failed", "c: active, then not-restarted",
			"d: active, then restarting", "e: active, then unknown"},
	}, {
		name:    "a restart has cut the connection",
		uses:    "app tunnel",
		request: lost,
		before:  units{"app": "active", "tunnel": again},
		after:   units{"app": again},
		want:    []string{"restart app", "tunnel: active, then active", "app: active, then active"},
	}, {
		name:    "and the guard has rolled back since",
		uses:    "app tunnel",
		request: lost,
		before:  units{"app": "active", "tunnel": again},
		said:    "restarts-undone yes",
		want:    []string{"restart app"},
	}, {
		name:    "units that have failed since an earlier try",
		notes:   "has-failed-before yes; failed-before old; failed-before repaired",
		request: Request{Failed: []string{"new", "old"}},
		before:  units{},
		want:    []string{"broken: new"},
	}, {
		name:    "the first try",
		request: Request{Failed: []string{"old"}},
		before:  units{},
	}})
}

func TestWhenServicesAreAwaited(t *testing.T) {
	steady := Request{Steady: true}
	for name, tt := range map[string]struct {
		example
		want bool
	}{
		"the activation has done it all": {example{uses: "a", request: steady, before: units{"a": again}}, false},
		"no activation has waited":       {example{uses: "a", before: units{"a": again}}, true},
		"a unit is due":                  {example{uses: "a", request: steady, before: units{"a": "active"}}, true},
		"a unit is still starting":       {example{uses: "a", request: steady, before: units{"a": "activating second"}}, true},
		"a service has waited":           {example{notes: "waiting a", request: steady, before: units{"a": "active"}}, true},
		"a secret gets its owner":        {example{notes: "barred a", request: steady, before: units{"a": "inactive"}}, true},
	} {
		if got := tt.plan(t).AwaitsServices; got != tt.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestIncompleteAnswers(t *testing.T) {
	if _, err := ParseFacts("before-state a\n"); err == nil {
		t.Error("half a line was accepted")
	}
	if _, err := Decide(Facts{Changed: Units{{Name: "a", Run: "first"}}}, Request{}); err == nil {
		t.Error("a unit without a state was accepted")
	}
}
