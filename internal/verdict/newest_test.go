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
