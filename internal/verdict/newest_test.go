package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// rollBackAsNewest is a rollback on a host whose loader starts the newest generation.
func (d *diary) rollBackAsNewest(t *testing.T, system string) {
	d.do(t, "half-rollback "+system)
	d.Generations = append(d.Generations, host.Generation{Number: len(d.Generations) + 1, System: system})
	d.setDefault(system, host.ForRollback)
}

func TestARollbacksNewGenerationKeepsThePlaceOfItsSystem(t *testing.T) {
	d := play(t, "[switch b], switch c, switch d")
	d.rollBackAsNewest(t, "b")
	history := SystemHistory(d.Host)
	if got := history.Rollback.System; got != "a" {
		t.Errorf("the next rollback goes to %q", got)
	}
	if to, obstacle := history.Undo(d.run); to.System != "a" || obstacle != 0 {
		t.Errorf("undoing the deploy of b goes to %q, with the obstacle %v", to.System, obstacle)
	}
	for generation, want := range map[int]bool{1: false, 2: false, 3: true, 4: true} {
		if got := history.GoesForward(history.To(generation), d.Generation); got != want {
			t.Errorf("--to %d goes forward: %t", generation, got)
		}
	}
	d.rollBackAsNewest(t, "a")
	if got := SystemHistory(d.Host).Rollback.System; got != "" {
		t.Errorf("a rollback from the first system goes to %q", got)
	}
}

func TestARollbackThatWasCutOffKeepsItsTarget(t *testing.T) {
	unreadable := func(lockedUntil string) func(*diary) {
		return func(d *diary) {
			d.Loader, d.BootEntry, d.LastHold = "", "", host.LastHold{Run: d.Changes[len(d.Changes)-1].Deploy, Until: lockedUntil}
		}
	}
	then := func(commands ...string) func(*diary) {
		return func(d *diary) {
			for _, command := range commands {
				d.do(t, command)
			}
		}
	}
	for name, c := range map[string]struct {
		then   func(*diary)
		target string
	}{
		"before its boot entry":           {then(), "b"},
		"and so was its retry":            {then("half-rollback b", "reboot c"), "b"},
		"with a loader that we can't ask": {unreadable("95"), "b"},
		"it has ended, with that loader":  {unreadable("0"), "a"},
		"it has made its boot entry":      {func(d *diary) { d.BootEntry = "b" }, "a"},
	} {
		stories := []string{"switch b, switch c"}
		if c.target == "b" {
			stories = append(stories, "switch b, switch c, blame c")
		}
		for _, story := range stories {
			d := play(t, story)
			d.rollBackAsNewest(t, "b")
			d.BootEntry = "c"
			d.start("c")
			c.then(d)
			if got := SystemHistory(d.Host).Rollback.System; got != c.target {
				t.Errorf("%s, %s: expected a rollback to %s, got %q", story, name, c.target, got)
			}
		}
	}
}
