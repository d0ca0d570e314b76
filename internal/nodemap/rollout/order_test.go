package rollout

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func inRollback(replicas []Replica) []Replica {
	for i := range replicas {
		replicas[i].InRollback = true
	}
	return replicas
}

// Each row asks whether the node a lets another go first.
func TestWhoYields(t *testing.T) {
	for _, tt := range []struct {
		name, replicas       string
		inDeploy, inRollback bool
	}{
		{"a check yields to a unit", "a@db:sick b@db:failed+pending c@db", true, true},
		{"but not the other way round", "a@db:failed b@db:sick+pending c@db", false, false},
		{"nor to another check", "a@db:sick b@db:sick+pending c@db", false, false},
		{"the other has had its turn", "a@db:sick b@db:failed c@db", false, false},
		{"it depends on this one", "a@db:sick b@db:failed+pending+awaits c@db", false, true},
		{"it has another tag", "a@db:sick b@web:failed+pending c@db d@db", false, false},
		{"the limit allows all", "a@db:sick b@db:failed+pending", false, false},
		{"a healthy one", "a@db b@db:sick+pending c@db", false, true},
	} {
		b := budgetOf(t, "db=2,web=1")
		if got := b.Standing("a", replicasOf(tt.replicas), true); got.Yields != tt.inDeploy || got.TakesRoom == tt.inDeploy {
			t.Errorf("%s: got %+v", tt.name, got)
		}
		if got := b.Standing("a", inRollback(replicasOf(tt.replicas)), true); got.Yields != tt.inRollback {
			t.Errorf("%s, in a rollback: got %+v", tt.name, got)
		}
		if got := b.Standing("a", replicasOf(tt.replicas), false); !got.TakesRoom {
			t.Errorf("%s: a node that insists is held back: %+v", tt.name, got)
		}
	}
}

// Each row asks whether a rollback spares the node a.
func TestRisk(t *testing.T) {
	const spared, waits, goes = "spared", "waits", "goes"
	for _, tt := range []struct{ name, budget, replicas, restarts, want string }{
		{"the partner stays down", "db=1", "a@db b@db:failed+back", "db.service", spared},
		{"the unit keeps running here", "db=1", "a@db b@db:failed+back", "web.service", goes},
		{"the partner has not rolled back", "db=1", "a@db b@db:failed", "db.service", goes},
		{"its rollback is still to come", "db=1", "a@db b@db:failed+back+pending", "db.service", goes},
		{"it fails only a check", "db=1", "a@db b@db:sick+back", "db.service", goes},
		{"it is silent", "db=1", "a@db b@db:unread+back+silent", "db.service", goes},
		{"this one fails a check of the cluster", "db=1", "a@db:sick b@db:failed+back", "db.service", spared},
		{"this one is down too", "db=1", "a@db:failed b@db:failed+back", "db.service", goes},
		{"this one can't be read", "db=1", "a@db:unread b@db:failed+back", "db.service", goes},
		{"the limit allows all", "db=2", "a@db b@db:failed+back", "db.service", goes},
		{"a third is healthy", "db=1", "a@db b@db:failed+back c@db", "db.service", goes},
		{"a third is optional and offline", "db=1", "a@db b@db:failed+back c@db:+silent", "db.service", spared},
		{"a third fails a check that passes here", "db=1", "a@db b@db:failed+back c@db:sick", "db.service", spared},
		{"both fail that check", "db=1", "a@db:sick b@db:failed+back c@db:sick", "db.service", goes},
		{"a third is rolling back", "db=2", "a@db b@db:failed+back c@db:changing", "db.service", waits},
		{"the partner is starting", "db=2", "a@db b@db:failed+starting+pending c@db:unread+silent", "db.service", waits},
		{"the partner is rolling back", "db=2", "a@db b@db:failed+changing c@db:unread+silent", "db.service", waits},
		{"a reading has met its switch", "db=2", "a@db b@db:busy+changing c@db:unread+silent", "db.service", waits},
		{"its failed unit keeps running here", "db=2", "a@db b@db:failed+changing c@db:unread+silent", "web.service", goes},
		{"a third can stand in meanwhile", "db=2", "a@db b@db:failed+changing c@db", "db.service", goes},
		{"a healthy partner is rolling back", "db=2", "a@db b@db:changing c@db:unread+silent", "db.service", goes},
		{"another tag", "db=1,web=1", "a@db b@web:failed+back c@web", "db.service", goes},
	} {
		b, restarts := budgetOf(t, tt.budget), func(unit string) bool { return unit == tt.restarts }
		got := goes
		if risk := b.Risk("a", inRollback(replicasOf(tt.replicas)), restarts); risk != nil {
			got = map[bool]string{false: spared, true: waits}[risk.MayPass]
		}
		if got != tt.want || b.Risk("a", replicasOf(tt.replicas), restarts) != nil {
			t.Errorf("%s: expected %s, got %s", tt.name, tt.want, got)
		}
	}
}

// In each row b depends on a, on app, which depends on a, and on dns.
func TestWhatARollbackStillAwaits(t *testing.T) {
	awaits := func(name string) []string { return map[string][]string{"b": {"a", "app", "dns"}, "app": {"a"}}[name] }
	const all = "a app dns"
	for _, tt := range []struct{ name, replicas, want string }{
		{"a broken replica", "a@db b@db:failed", "dns"},
		{"its partner fails only a check", "a@db:sick b@db:failed", "dns"},
		{"a check may need the partner's rollback", "a@db b@db:sick", all},
		{"both are broken", "a@db:failed b@db:failed", all},
		{"both are healthy", "a@db b@db", all},
		{"they share no tag", "a@web c@web b@db:failed d@db", all},
		{"the limit allows all", "a@eu b@eu:failed", all},
	} {
		still := func(replicas []Replica) string {
			return strings.Join(StillAwaited(budgetOf(t, "db=1,web=1,eu=2"), "b", func(name string) string { return name }, awaits, replicas), " ")
		}
		if got := still(inRollback(replicasOf(tt.replicas))); got != tt.want {
			t.Errorf("%s: got %s", tt.name, got)
		}
		if got := still(replicasOf(tt.replicas)); got != all {
			t.Errorf("%s, in a deploy: got %s", tt.name, got)
		}
	}
}

func TestHold(t *testing.T) {
	for _, tt := range []struct{ name, budget, replicas, needed, repairs string }{
		{"the repair depends on the held node", "db=1", "a@db b@db:down+pending+awaits", "db=2", "b"},
		{"it is not in the run", "db=1", "a@db b@db:down+awaits", "db=2", ""},
		{"it depends on nothing", "db=1", "a@db b@db:down+pending", "db=2", ""},
		{"it doesn't answer", "db=1", "a@db b@db:unread+silent+pending+awaits", "db=2", ""},
		{"it would not change", "db=1", "a@db same@db:down+pending+awaits", "db=2", ""},
		{"it would be held back too", "db=1", "a@db b@db:doubtful+pending+awaits c@db:down", "db=3", ""},
		{"several tags", "db=1,eu=25%,web=1", "a@db@eu@web b@db@eu:down c@eu:down d@web", "db=2,eu=3", ""},
	} {
		b, replicas := budgetOf(t, tt.budget), replicasOf(tt.replicas)
		hold := b.Hold(b.Obstacles("a", replicas), []string{"a"}, replicas, func(name string) bool { return name != "same" })
		needed := hold.Obstacles.Needed()
		if needed.String() != tt.needed || strings.Join(hold.Repairs, " ") != tt.repairs || needed.Over(b).Obstacles("a", replicas) != nil {
			t.Errorf("%s: it needs %v, or the repair of %v", tt.name, needed, hold.Repairs)
		}
	}
}

func TestForecast(t *testing.T) {
	wide := Policy{Parallel: All}
	for _, tt := range []struct {
		name            string
		policy          Policy
		nodes, replicas string
		want            string
	}{
		{"nothing shapes it", wide, "a b", "", "a:1 b:1"},
		{"a canary", Policy{Canary: 1, Parallel: All}, "same a b c", "", "a:1canary b:2 c:2"},
		{"only direct dependencies are named", wide, "a b<a c<a<b", "", "a:1 b:2[{dependsOn [a]}] c:3[{dependsOn [b]}]"},
		{"a limit", wide, "a b c", "a@db b@db", "a:1 b:2[{maxUnavailable db=1 [a]}] c:1"},
		{"a repair from a later batch", Policy{Batch: 1}, "a b c", "a@db b@db:down", "a:3[{maxUnavailable db=1 [b]}] b:1 c:2"},
		{"another deploy ends", wide, "a", "a@db b@db:busy", "a:1"},
		{"a schedule that can't move", wide, "a b<a c", "a@db b@db:down+awaits", "a:held b:held c:1"},
		{"a dependency fails", wide, "fails a<fails b", "", "a:never b:1"},
		{"the canary fails", Policy{Canary: 1}, "fails a", "", "a:never"},
	} {
		f := Forecast{Policy: tt.policy, Budget: budgetOf(t, "db=1"), Replicas: replicasOf(tt.replicas), FailsAsCanary: func(Expected, int) bool { return true }}
		f.Stop = func(failures []Ended) string { return tt.policy.Stop(len(f.Nodes), failures) }
		for word := range strings.FieldsSeq(tt.nodes) {
			parts := strings.Split(word, "<")
			n := Expected{Name: parts[0], Awaits: parts[1:]}
			switch n.Name {
			case "fails":
				n.Failure = "unreachable"
			case "same":
			default:
				n.Effect, n.NeedsRoom = Switches, true
			}
			f.Nodes = append(f.Nodes, n)
		}
		var got []string
		for name, fate := range f.Play() {
			got = append(got, name+":"+describeFate(fate))
		}
		slices.Sort(got)
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, strings.Join(got, " "), tt.want)
		}
	}
}

func describeFate(fate Fate) string {
	switch {
	case fate.IsHeld:
		return "held"
	case fate.Never != "":
		return "never"
	case fate.IsCanary:
		return fmt.Sprint(fate.Step, "canary")
	case fate.Waits != nil:
		return fmt.Sprintf("%d%v", fate.Step, fate.Waits)
	}
	return fmt.Sprint(fate.Step)
}
