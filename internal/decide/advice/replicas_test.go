package advice

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
)

func TestAdviceForAHeldBackNode(t *testing.T) {
	by := func(other rollout.Replica, repairs ...string) rollout.Hold {
		other.Name = "db2"
		return rollout.Hold{Obstacles: rollout.Obstacles{{Tag: "db", Unavailable: []rollout.Replica{other}}}, Repairs: repairs}
	}
	down := rollout.Replica{Reading: rollout.Reading{State: rollout.Down}}
	silent := rollout.Replica{Reading: rollout.Reading{State: rollout.Unread, IsSilent: true}}
	busy := rollout.Replica{Reading: rollout.Reading{State: rollout.Busy}}
	call := func(verb string, flags ...Flag) Call {
		c := anyCall
		c.Verb, c.Flags, c.Retries = verb, flags, verb == "apply"
		return c
	}
	all, limits := Flag{"all", []string{"--all"}}, Flag{"max-unavailable", []string{"--max-unavailable", "db=1,web=25%"}}
	savedPlan := call("apply")
	savedPlan.Reaches, savedPlan.Repeats = false, false
	for _, tt := range []struct {
		name  string
		call  Call
		hold  rollout.Hold
		parts []string
	}{
		{"the other is down", call("apply"), by(down), []string{"Repair db2", "!optional", "status db2; apply --retry-failed; apply --max-unavailable db=2"}},
		{"it doesn't answer", call("apply"), by(silent), []string{"set optional = true"}},
		{"other limits stay", call("apply", limits), by(down), []string{"apply --max-unavailable db=2,web=25%"}},
		{"another deploy has it", call("apply"), by(busy), []string{"other deploy of db2", "!Repair", "commands: again, anyway."}},
		{"the run has harmed it", call("apply"), by(rollout.Replica{IsHarmed: true}), []string{"failed on db2", "--max-unavailable db=2", "commands: ."}},
		{"lockstep", call("apply"), by(rollout.Replica{Changing: true}), []string{"smaller batch", "commands: anyway."}},
		{"each waits for the other", call("apply", all), by(down, "db2"), []string{"apply db2; apply --all; apply --all --max-unavailable db=2"}},
		{"a plan suggests deploys", call("plan", all, Flag{"diff", []string{"--diff"}}), by(down, "db2"), []string{"apply db2; apply --all;", "!--diff", "!plan"}},
		{"a selection from standard input", call("apply", all).WithLostSelection(), by(down), []string{"apply db1", "!apply --", "!anyway."}},
		{"a call that can't be repeated", savedPlan, by(down, "db2"), []string{"Deploy db2 first", "--max-unavailable db=2", "commands: ."}},
	} {
		expect(t, tt.name, tt.call.ForHeldBack("db1", tt.hold), tt.parts)
	}
	undo := call("rollback", all, Flag{"run", []string{"--run=x"}})
	expect(t, "a spared replica", undo.ForLastReplica("db1", Part{}), []string{"commands: roll back anyway.\nrollback db1 --run=x"})
	parts := []Part{{Chosen: 7}, {Selector: "db1.app", Chosen: 3}}
	expect(t, "with a profile", call("rollback", all).ForLastReplica("db1", parts...), []string{"rollback db1 --to 7; rollback db1.app --to 3"})
}
