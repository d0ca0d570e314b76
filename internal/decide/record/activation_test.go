package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestAHostThatRunsAnotherSystemThanItBoots(t *testing.T) {
	undoes := afterwards("steps to undo", func(r *record.Record) int {
		due, _ := r.Steps().Undo()
		return len(due)
	})
	situations{
		"nobody has switched it":              {probe, func(w *world) { w.add(record.Looked{Old: true, Host: w.now}) }, goesOn},
		"what ran is its last good system":    {probe, activate(), finalize(appFails), remembers(newSystem + oldSystem)},
		"it rolls back to what ran":           {autoRollback, newPassword, place(nil), activate(appFails), rollsBack(oldSystem), rollBack(appWorks), newPassword, restore, is(verdict.WentBack)},
		"a switch that never moved is undone": {with(drain), newPassword, place(nil), pass(drain), activate(exits("1"), runs(oldSystem)), secrets(record.Revert), cleanup(record.Revert)},
		"the steps of what runs stay":         {with(drain), leftBy(oldSystem, "drain"), probe, pass(drain), in(job.Switch, record.Interrupted{}), undoes(0)},
		"until it has left that system":       {with(drain), runs(newSystem), failedTry, leftBy(newSystem, "drain"), probe, activate(appFails), rollBack(appWorks), undoes(1)},
		"the goal boot brings a key":          {goal(job.GoalBoot), newPassword, onDisk, place(nil), restart, finalize(), is(verdict.Staged)},
		"a late reboot starts another system": {deploy, restartsInto(oldSystem), lastLook, is(verdict.Rebooted), says(oldSystem)},
	}.run(t, boots(otherSystem))
}
