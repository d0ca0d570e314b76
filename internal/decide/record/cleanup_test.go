package record_test

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var remembers = afterwards("the failed and the last good system", func(r *record.Record) string {
	note := r.System().Rejection()
	return note.System + note.Old
})

func TestWhatAHostRemembersOfAFailure(t *testing.T) {
	notes := afterwards("note on the host", func(r *record.Record) string {
		note := r.System().Rejection()
		return fmt.Sprint(note.System, note.Old, note.Baseline.Failed)
	})
	asFailed := notes(newSystem + oldSystem + "[old.service]")
	dies := func(w *world) { w.now.FailedUnits = []string{app, "old.service"} }
	tested := all(goal(job.GoalTest), probe, activate())
	situations{
		"a service dies with the boot entry":  {probe, activate(), finalize(dies), asFailed},
		"it dies during a check":              {with(health), tested, pass(health), dies, review, asFailed, rollBack(appWorks), rejects(false)},
		"it does so on an unchanged host":     {upToDate, with(health), probe, pass(health), dies, review, rejects(false)},
		"the review gets no answer":           {with(health), tested, pass(health), then(record.Reviewed{Failure: cutOff}), asFailed},
		"an unfinished step shows it already": {with(migrate), tested, fail(migrate, denied), rejects(false)},
		"but not after a reboot":              {withReboot, with(drain), probe, pass(drain), finalize(), reboot(dies), rejects(true)},
		"the host has left the system":        {with(health), tested, fail(health, denied), rollBack(), rejects(false)},
		"this deploy has not activated it":    {upToDate, with(health), installLoader, func(w *world) { w.node.After[0].Always = true }, probe, fail(health, denied), rejects(false)},
		"only the boot loader has failed":     {probe, activate(), finalize(exits("1")), rejects(false)},
	}.run(t, func(w *world) { w.now.FailedUnits = []string{"old.service"} })
}

func TestDiagnosingAFailure(t *testing.T) {
	asksForRoom := afterwards("asks about free space", func(r *record.Record) bool {
		_, room := r.Outcome().Diagnosis()
		return room
	})
	const full = "No space left on device"
	situations{
		"a copy fails":                    {then(record.Copied{Failure: cutOff}), asksForRoom(true), then(record.Diagnosed{Cause: cause.StoreFull}), because(cause.StoreFull)},
		"its cause is known":              {then(record.Copied{Failure: &cause.Failure{Cause: cause.Cause{Kind: cause.BootFull}}}), asksForRoom(false)},
		"a service fails":                 {activate(appFails), asksForRoom(false), then(record.Diagnosed{Journal: message.List{{Text: "bad port"}}}), says("bad port")},
		"the wrong machine is left alone": {then(record.Claimed{Refusal: full}), asksForRoom(false)},
		"so is one that may be switching": {activate(unseen(&cause.Failure{Text: message.Of(full)})), asksForRoom(false)},
	}.run(t, probe)
}
