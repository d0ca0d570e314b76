package deploy

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// sameUnitsLimit is short, because a rollback is urgent. The search for dangers has usually read both systems already.
const sameUnitsLimit = 2 * time.Second

// warnOfSameUnits notes the failed units that a rollback leaves as they are. It says nothing if the systems can't be read.
func (w *Worker) warnOfSameUnits(ctx context.Context) {
	failing, plan := w.Record.UnitsToCompare(), w.Record.Plan()
	if len(failing) == 0 || w.tools.Nodes == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sameUnitsLimit)
	defer cancel()
	running, target := plan.Host.Running, plan.ToRun()
	systems, err := w.readSystems(ctx, reading{limit: sameUnitsLimit, asksHost: true, copied: true}, running, target)
	if err != nil {
		return
	}
	w.Record.Add(record.SameUnits(lists.Filter(failing, func(unit string) bool { return system.Keeps(systems[running], systems[target], unit) })))
}
