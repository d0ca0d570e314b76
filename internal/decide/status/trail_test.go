package status

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func systemNamed(name byte) string {
	return "/nix/store/" + strings.Repeat("0", 32) + "-" + string(name)
}

func hour(n int) time.Time { return time.Unix(1e9, 0).Add(time.Duration(n) * time.Hour).UTC() }

// story plays a history with one event for each hour. The host begins with the system 0. "a" deploys the commit aaaa…, "a*" does that
// with uncommitted changes, "a!" fails, "a?" is undone by the guard, "a~" is only staged, "+a" is another tool's switch, and "<a" a rollback.
func story(events string) change {
	return func(_ *Readings, h *host.Host) {
		h.Generations, h.Generation = nil, 0
		install := func(system string) {
			h.Generation = len(h.Generations) + 1
			h.Generations = append(h.Generations, host.Generation{Number: h.Generation, System: system})
			h.Profile, h.BootEntry = system, system
		}
		install(systemNamed('0'))
		h.Running, h.Booted = h.Profile, h.Profile
		origins := map[string]host.Origin{}
		for i, event := range strings.Fields(events) {
			name := strings.Trim(event, "*!?~+<")
			system, by := systemNamed(name[0]), host.Deployer{User: "ci", Actor: "Person " + name}
			c := host.Change{Deploy: fmt.Sprint("d", i), System: system, Before: verdict.SystemSnapshot(*h)}
			note := func(step host.ChangeStep) {
				c.Step, c.Generation = step, h.Generation
				h.Changes = append(h.Changes, c)
			}
			origin := host.Origin{System: system, Deployed: &host.Stamp{Deployer: by, Time: hour(i), Revision: &host.Revision{Commit: strings.Repeat(name, 40)}}}
			c.Run = &host.RunRecord{Time: hour(i), By: by, Commit: origin.Deployed.Revision.Commit}
			switch strings.Trim(event, name) {
			case "*":
				c.Run.Commit = ""
			case "<":
				c.Run, c.Purpose, c.Started = nil, host.ForRollback, hour(i)
				origin = origins[system]
				origin.RolledBack = &host.Stamp{Time: hour(i)}
			case "+":
				install(system)
				h.Running = system
				continue
			case "~":
				install(system)
				note(host.ChangeSetsDefault)
				continue
			case "?":
				note(host.ChangeActivates)
				continue
			}
			note(host.ChangeActivates)
			h.Running, origins[system] = system, origin
			if !strings.HasSuffix(event, "!") {
				install(system)
				note(host.ChangeSetsDefault)
			}
		}
		h.Origins = []host.Origin{origins[h.Running]}
	}
}

func TestAnEarlierDeployBehindAFailedUnit(t *testing.T) {
	const byB = "an earlier deploy last changed app.service: revision bbbbbbbb, by Person b on 2001-09-09 02:46 UTC"
	const toA, none = "deploy-ssh rollback web --to aaaaaaaa", "!deploy-ssh rollback"
	blamesLastDeploy := func(units ...string) change {
		return func(_ *Readings, h *host.Host) {
			h.Failure = &host.Failure{System: h.Running, Verdict: string(verdict.Degraded), Units: units, NewSystem: true}
		}
	}
	loss := danger.Danger{Name: "data", Subject: "/srv", Text: "/srv would be hidden", StopsRollback: true}
	for _, tt := range []struct {
		name, events string
		// same are the systems that have the failed version of the unit.
		same     string
		failedAt int
		more     change
		want     []string
	}{
		{"two deploys later", "a b c d", "bcd", 9, nil, []string{byB, toA, "also undoes 2 later deploys."}},
		{"the last deploy", "a b", "b", 9, nil, []string{"the last deploy changed app.service: revision bbbbbbbb", toA, "!also undoes"}},
		{"a day after that deploy", "a b c d", "bcd", 26, nil, []string{byB, none, "!also undoes"}},
		{"a day has passed since", "a b c d", "bcd", 9, func(r *Readings, _ *host.Host) { r.Plan.At = hour(26) }, []string{byB, none}},
		{"it failed before the later deploys", "a b c d", "bcd", 1, nil, []string{byB, toA}},
		{"no deploy has changed it", "a b c", "0abc", 9, nil, []string{"!changed", none}},
		{"the first deploy", "a b", "ab", 9, nil, []string{"revision aaaaaaaa", "rollback web --to 1", "1 later deploy."}},
		{"the target has no commit", "a* b c", "bc", 9, nil, []string{byB, "rollback web --to 2"}},
		{"the deploy has none", "a b* c", "bc", 9, nil, []string{"app.service: generation 3, by Person b on", toA}},
		{"the node has a profile", "a b c", "bc", 9, home(host.Profile{Package: newHome}), []string{byB, " --to 2", "!--to aaaaaaaa"}},
		{"it failed during the last deploy", "a b c!", "bc", 9, blamesLastDeploy(app), []string{byB, toA, "1 later deploy."}},
		{"new secrets have broken it", "a b", "b", 9, all(blamesLastDeploy(app), func(_ *Readings, h *host.Host) { h.OldSecrets, h.Failure.NewSystem = h.Running, false }), []string{"!--to aaaaaaaa"}},
		{"the last deploy has broken another unit too", "a b c!", "bc", 9, all(fails(app, "web.service"), blamesLastDeploy(app, "web.service")), []string{"--to 3", "!--to aaaaaaaa"}},
		{"a later deploy has failed", "a b c! d", "bcd", 9, nil, []string{byB, toA, "2 later deploys"}},
		{"the deploy before has failed", "e a! b c", "bc", 9, nil, []string{"revision bbbbbbbb", "--to eeeeeeee"}},
		{"a later one was retried", "a b c! c", "bc", 9, nil, []string{byB, toA, "1 later deploy."}},
		{"a later one is only staged", "a b c d~", "bcd", 9, nil, []string{byB}},
		{"after a rollback", "a b c <b", "bc", 9, nil, []string{byB, none}},
		{"after a rollback and a deploy", "a b c <b d", "bcd", 9, nil, []string{byB, none}},
		{"after the guard's rollback", "a b c?", "bc", 9, nil, []string{byB, none}},
		{"a rollback before it", "a e <a b c", "bc", 9, nil, []string{"revision bbbbbbbb", toA}},
		{"a rollback has changed it last", "a b <a", "a", 9, nil, []string{"!changed", none}},
		{"another tool may have changed it", "a +b c", "bc", 9, nil, []string{"!changed", none}},
		{"the earlier generations are deleted", "a b c", "bc", 9, func(_ *Readings, h *host.Host) { h.Generations = h.Generations[2:] }, []string{byB, none}},
		{"a timer's job", "a b c", "bc", 9, units(host.Unit{Name: app, TimerJob: true}), []string{byB, none}},
		{"a crash loop", "a b c", "bc", 9, all(fails(), crashes(app)), []string{byB, none, "!broken"}},
		{"the rollback would be refused", "a b c", "bc", 9, func(r *Readings, _ *host.Host) { r.Downgrades.Losses = []danger.Danger{loss} },
			[]string{byB, none, "would be refused, because /srv would be hidden.", "!also undoes"}},
	} {
		host := all(story(tt.events), noEval, fails(app))
		if tt.more != nil {
			host = all(host, tt.more)
		}
		r := readingsOf(host).WithTrouble(fmt.Sprintf("looping %s\nfailed-at %[1]s @%d\n", app, hour(tt.failedAt).Unix()), strings.TrimSpace)
		has := func(system string) bool { return strings.Contains(tt.same, system[len(system)-1:]) }
		r = r.WithEdits(r.Suspicion().Search(func(...string) error { return nil }, func(before, after, unit string) bool { return unit == app && has(before) != has(after) }))
		got := text(Judge(r, call))
		for _, want := range tt.want {
			if words, isUnwanted := strings.CutPrefix(want, "!"); strings.Contains(got, words) == isUnwanted {
				t.Errorf("%s: expected %q:\n%s", tt.name, want, got)
			}
		}
	}
}

// The search finds the last change of each unit that the readable systems show, and reads nothing after it has found them all.
func TestSearchingRandomSystems(t *testing.T) {
	random := rand.New(rand.NewPCG(1, uint64(tooltest.Seed(t))))
	for range 2000 {
		s, versions, gone := Suspicion{Units: []string{"a", "b"}}, map[string]int{}, ""
		want := map[string]int{}
		for i := range 2 + random.IntN(longestTrail) {
			system := fmt.Sprint(i)
			s.Systems = append(s.Systems, system)
			if random.IntN(8) > 0 || i < 2 {
				s.Kept = append(s.Kept, system)
			} else if gone == "" && random.IntN(2) == 0 {
				gone = system
			}
			for _, unit := range s.Units {
				versions[system+unit] = random.IntN(8) / 7
				if _, isFound := want[unit]; !isFound && gone == "" && versions[system+unit] != versions["0"+unit] {
					want[unit] = i - 1
				}
			}
		}
		var read []string
		got := s.Search(func(systems ...string) error {
			if slices.Contains(systems, gone) {
				return errors.New("gone")
			}
			read = append(read, systems...)
			return nil
		}, func(before, after, unit string) bool {
			if !slices.Contains(read, before) || !slices.Contains(read, after) {
				t.Fatalf("%s and %s were not read", before, after)
			}
			return versions[before+unit] != versions[after+unit]
		})
		readsTooMuch := len(want) == 2 && len(slices.Compact(read)) > 2*max(want["a"], want["b"])+2
		if !maps.Equal(got.LastIn, want) || got.Failure != "" || readsTooMuch {
			t.Fatalf("in %+v without %q: got %+v after reading %v, want %v", s, gone, got, read, want)
		}
	}
}

func TestASystemThatCannotBeRead(t *testing.T) {
	s := Suspicion{Units: []string{"a", "b"}, Systems: []string{"2", "1", "0"}, Kept: []string{"2", "1", "0"}}
	got := s.Search(func(systems ...string) error {
		if slices.Contains(systems, "0") {
			return errors.New("no answer")
		}
		return nil
	}, func(_, _, unit string) bool { return unit == "a" })
	if !maps.Equal(got.LastIn, map[string]int{"a": 0}) || got.Failure != "no answer" {
		t.Errorf("got %+v", got)
	}
}
