package rollout

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func budgetOf(t *testing.T, text string) (b Budget) {
	t.Helper()
	if err := b.Set(text); err != nil {
		t.Fatal(err)
	}
	return b
}

// replicasOf reads words such as "a@db@eu:down", which have a name, its tags, and a state or "changing". A state may have
// marks after it, such as "+harmed" or "+silent". "sick" is down by a health check, and "failed" by the unit db.service.
func replicasOf(text string) (all []Replica) {
	states := map[string]State{"doubtful": Doubtful, "busy": Busy, "down": Down, "unread": Unread, "sick": Down, "failed": Down}
	for word := range strings.FieldsSeq(text) {
		node, state, _ := strings.Cut(word, ":")
		state, marks, _ := strings.Cut(state, "+")
		has := func(mark string) bool { return strings.Contains(marks, mark) }
		parts := strings.Split(node, "@")
		r := Replica{Name: parts[0], Tags: parts[1:], Changing: state == "changing", IsHarmed: has("harmed"), IsPending: has("pending")}
		r.Reading = Reading{State: states[state], Cause: state, IsSilent: has("silent"), FailsOnlyChecks: state == "sick", IsRolledBack: has("back")}
		r.IsStarting, r.Changing = has("starting"), r.Changing || has("changing")
		if state == "failed" {
			r.FailedUnits = []string{"db.service"}
		}
		if has("awaits") {
			r.Awaits = []string{"a"}
		}
		all = append(all, r)
	}
	return all
}

func TestBudgetValues(t *testing.T) {
	b := budgetOf(t, "web=25%, @db=2")
	if err := b.Set("db=1"); err != nil || b.String() != "db=1,web=25%" {
		t.Errorf("got %v, %v", b, err)
	}
	text, err := json.Marshal(b)
	var read Budget
	if err != nil || string(text) != `{"db":1,"web":"25%"}` || json.Unmarshal(text, &read) != nil || read.String() != b.String() {
		t.Errorf("wrote %s (%v), and read %v", text, err, read)
	}
	if got := budgetOf(t, "db=3").Over(b).String(); got != "db=3,web=25%" {
		t.Errorf("a flag over the map: %s", got)
	}
	for _, bad := range []string{"", "db", "1", "=1", "db=", "db=0", "db=0%", "db=-1", "db=abc", "db=150%", "db=1.5", "db=1,"} {
		if err := new(Budget).Set(bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
	for total, want := range map[int]int{1: 1, 3: 1, 7: 1, 8: 2, 30: 7} {
		if got := b["web"].Of(total); got != want {
			t.Errorf("25%% of %d: got %d, want %d", total, got, want)
		}
	}
}

// Each row asks whether the node a may begin.
func TestObstacles(t *testing.T) {
	for _, tt := range []struct{ name, budget, replicas, want string }{
		{"all are well", "db=1", "a@db b@db", ""},
		{"the other is down", "db=1", "a@db b@db:down", "maxUnavailable db=1: b is unavailable (down)"},
		{"it doesn't answer", "db=1", "a@db b@db:unread", "maxUnavailable db=1: b is unavailable (unread)"},
		{"another deploy has it", "db=1", "a@db b@db:busy", "maxUnavailable db=1: b is unavailable (busy)"},
		{"we have it", "db=1", "a@db b@db:changing", "maxUnavailable db=1: b is being deployed"},
		{"there is room for one more", "db=2", "a@db b@db:down c@db", ""},
		{"but not for two", "db=50%", "a@db b@db:down c@db:changing d@db", "maxUnavailable db=50%: b is unavailable (down), c is being deployed"},
		{"another tag", "db=1,web=1", "a@db b@web:down", ""},
		{"a tag without a limit", "db=1", "a@db@eu b@eu:down", ""},
		{"each tag counts", "db=1,eu=1", "a@db@eu b@db c@eu:down", "maxUnavailable eu=1: c is unavailable (down)"},
		{"no replica", "db=1", "b@db:down", ""},
		{"the only one", "db=25%", "a@db", ""},
		{"a repair", "db=1", "a@db:down b@db:down c@db:unread", ""},
		{"repairs take turns", "db=1", "a@db:down b@db:changing", "maxUnavailable db=1: b is being deployed"},
		{"its own host is busy", "db=1", "a@db:busy b@db:down", ""},
		{"it was, and has stopped answering", "db=1", "a@db:busy+silent b@db:down", "maxUnavailable db=1: b is unavailable (down)"},
		{"we have broken the other", "db=1", "a@db:down b@db:down+harmed", "maxUnavailable db=1: b is unavailable (down)"},
		{"we have lost it", "db=1", "a@db:down b@db:unread+harmed", "maxUnavailable db=1: b is unavailable (unread)"},
		{"it fails the new check with our change", "db=1", "a@db:doubtful b@db:doubtful+harmed", "maxUnavailable db=1: b is unavailable (doubtful)"},
		{"it has recovered", "db=1", "a@db:down b@db:+harmed", "maxUnavailable db=1: b counts as unavailable, because this run has failed there"},
		{"the limit has room for that", "db=2", "a@db b@db:+harmed c@db", ""},
		{"a failed reading is no reason for a repair", "db=1", "a@db:unread b@db:down", "maxUnavailable db=1: b is unavailable (down)"},
		{"a new check fails on both", "db=1", "a@db:doubtful b@db:doubtful", ""},
		{"it fails only on the other", "db=1", "a@db b@db:doubtful", "maxUnavailable db=1: b is unavailable (doubtful)"},
		{"it is no reason for a repair", "db=1", "a@db:doubtful b@db:down", "maxUnavailable db=1: b is unavailable (down)"},
	} {
		if got := budgetOf(t, tt.budget).Obstacles("a", replicasOf(tt.replicas)).String(); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func TestPeers(t *testing.T) {
	replicas := replicasOf("a@db@eu@web b@db c@eu d@web e@mail")
	if got := budgetOf(t, "db=1,eu=1,web=100%,mail=1").Peers("a", replicas); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("got %v", got)
	}
}

func TestLeeway(t *testing.T) {
	for _, tt := range []struct {
		name, replicas string
		want           int
	}{
		{"a peer is changing", "a@web b@web:changing c@web d@web:down", 3},
		{"nothing is under way", "a@web b@web c@web d@web", 1},
		{"only another tag is under way", "a@web b@web c@web d@web e@db:changing f@db", 1},
		{"another deploy is at work", "a@web b@web:changing c@web d@web:busy", 1},
		{"the smallest limit counts", "a@web@db b@web@db:changing c@web@db d@web", 2},
		{"a limit that holds nobody back", "a@db b@db:changing", 1},
		{"no limit", "a b@web:changing", 1},
	} {
		if got := budgetOf(t, "web=75%,db=2").Leeway("a", replicasOf(tt.replicas)); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestRefuseBatch(t *testing.T) {
	for _, tt := range []struct{ batch, replicas, want string }{
		{"a c x", "a@db b@db c@web d@web", ""},
		{"a b", "a@db b@db", "lockstep would change a, b together"},
		{"a b", "a@db:down b@db:down", "lockstep would change a, b together"},
		{"a", "a@db b@db:down", "no room for a: maxUnavailable db=1: b is unavailable"},
		{"b", "a@db b@db:down", ""},
		{"c d", "c@web d@web e@web:unread", "no room for c"},
	} {
		got := budgetOf(t, "db=1,web=2").RefuseBatch(strings.Fields(tt.batch), replicasOf(tt.replicas))
		if !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s of %s: got %q, want %q", tt.batch, tt.replicas, got, tt.want)
		}
	}
}

// Deploys begin and end in any order, and hosts fail and recover meanwhile. Half of the fleets stay healthy.
func TestNoLimitIsExceededAndAHealthyFleetFinishes(t *testing.T) {
	tags := []string{"db", "web", "eu"}
	for seed := range tooltest.Cases(5000) {
		random := rand.New(rand.NewPCG(seed+tooltest.Seed(t), 181))
		budget := Budget{}
		for _, tag := range tags[:1+random.IntN(3)] {
			budget[tag] = Share{Given: true, Value: 1 + random.IntN(3)}
			if random.IntN(2) == 0 {
				budget[tag] = Share{Given: true, Value: 1 + random.IntN(100), Percent: true}
			}
		}
		isHealthy := seed%2 == 0
		fate := func() State {
			if isHealthy {
				return Available
			}
			return []State{Available, Available, Available, Busy, Down, Unread}[random.IntN(6)]
		}
		replicas := make([]Replica, 1+random.IntN(12))
		var waiting, running []int
		for i := range replicas {
			own := slices.DeleteFunc(slices.Clone(tags), func(string) bool { return random.IntN(2) == 0 })
			replicas[i] = Replica{Name: fmt.Sprint("n", i), Tags: own, Reading: Reading{State: fate()}}
			if random.IntN(5) > 0 {
				waiting = append(waiting, i)
			}
		}
		for {
			next := slices.IndexFunc(waiting, func(i int) bool { return budget.Obstacles(replicas[i].Name, replicas) == nil })
			if next < 0 && len(running) == 0 {
				break
			}
			if next >= 0 && (len(running) == 0 || random.IntN(4) > 0) {
				i := waiting[next]
				waiting, running = slices.Delete(waiting, next, next+1), append(running, i)
				replicas[i].Changing = true
				if tag := exceededBy(replicas[i], budget, replicas); tag != "" {
					t.Fatalf("seed %d: %s has exceeded the limit of %s in %v: %+v", seed, replicas[i].Name, tag, budget, replicas)
				}
			} else {
				ended := random.IntN(len(running))
				replicas[running[ended]].Changing, replicas[running[ended]].State = false, fate()
				running = slices.Delete(running, ended, ended+1)
			}
			replicas[random.IntN(len(replicas))].State = fate()
		}
		for _, i := range waiting {
			if isHealthy || replicas[i].State == Down {
				t.Fatalf("seed %d: %s never begins with %v: %+v", seed, replicas[i].Name, budget, replicas)
			}
		}
	}
}

// exceededBy names a tag whose limit a node has broken by beginning. One that was down before only has to take turns.
func exceededBy(node Replica, budget Budget, replicas []Replica) string {
	for tag, share := range budget {
		total, changing, unavailable := 0, 0, 0
		for _, r := range withTag(replicas, tag) {
			total++
			if r.Changing {
				changing++
			}
			if r.Changing || r.State != Available {
				unavailable++
			}
		}
		limit := share.Value
		if share.Percent {
			limit = max(1, total*share.Value/100)
		}
		wasDown := node.State == Down || node.State == Busy
		if slices.Contains(node.Tags, tag) && (changing > limit || (unavailable > limit && !wasDown)) {
			return tag
		}
	}
	return ""
}
