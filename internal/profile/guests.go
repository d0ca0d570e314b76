package profile

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// guestsInterval is the longest pause between two looks at containers and guests that aren't back.
const guestsInterval = 2 * time.Second

// JudgeGuests is [Work.AwaitGuests] for the reading after a switch or our restarts. If the host stops answering,
// the result of the deploy is unknown, and a rollback gets a note.
func (w *Work) JudgeGuests(ctx context.Context, after *host.Host, limits guests.Limits) {
	err := w.AwaitGuests(ctx, &after.Guests, limits)
	onlyNotes := !w.Record.Plan().Containers.AnswersForOwn || w.Record.End() != nil
	switch {
	case !after.Guests.IsUnread:
	case onlyNotes:
		w.Note("could not find out whether the containers and guests came back", err)
	default:
		after.UnitsUnread = cmp.Or(after.UnitsUnread, err.Error())
	}
}

// AwaitGuests gives the containers and guests that a restart has stopped some time to come back, and updates the reading.
func (w *Work) AwaitGuests(ctx context.Context, reading *guests.Reading, limits guests.Limits) error {
	lacksList := reading.Now == nil && (reading.Before != nil || len(w.Record.Plan().Assessment.LostGuests) > 0)
	if reading.Now == nil && !lacksList {
		return nil
	}
	var err error
	reading.Now, err = w.awaitGuests(ctx, guests.Wait{Limits: limits, Before: reading.Before}, reading.Now, func(now *guests.Inventory) ([]guests.Guest, []string) {
		reading.Now = now
		lost, _ := reading.Stopped()
		return lost, reading.RestartedServices()
	})
	reading.IsUnread = err != nil && reading.Before != nil
	return err
}

// GuestsBeforeReboot lists the containers and guests for [Work.AwaitGuestsAfterReboot]. A failure is only a note, because
// a hung engine is a common reason for a reboot.
func (w *Work) GuestsBeforeReboot(ctx context.Context) *guests.Inventory {
	before, err := w.listGuests(ctx, nil)
	w.Note("could not list the containers and guests, so they were not checked after the reboot", err)
	return before
}

// AwaitGuestsAfterReboot gives those that start at boot some time to come back.
func (w *Work) AwaitGuestsAfterReboot(ctx context.Context, before *guests.Inventory) guests.Reboot {
	if !before.RunsAny() {
		return guests.Reboot{}
	}
	p := w.Record.Plan()
	reboot := guests.Reboot{Before: before, AwaitsSpecialisation: p.Variant.Name != ""}
	now, err := w.awaitGuests(ctx, guests.Wait{Limits: p.Containers.Limits}, nil, func(now *guests.Inventory) ([]guests.Guest, []string) {
		reboot.Now = now
		lost, _ := reboot.Stopped()
		return lost, nil
	})
	w.Note("could not list the containers and guests after the reboot", err)
	if err != nil && !p.Containers.AnswersForOwn { // it must not fail for them
		return guests.Reboot{}
	}
	reboot.Now = now
	return reboot
}

// guestJudge returns those that a list shows as lost, and the services about which the next list should tell.
type guestJudge func(now *guests.Inventory) (lost []guests.Guest, services []string)

// awaitGuests looks until the lost ones are back or their time is up, and returns the last list. It begins with first, unless that is nil.
// Those of earlier deploys are awaited only while they run.
//
// Neither an interrupt nor a failed list ends the wait, because a container that is still starting would then count as lost.
// For the same reason there is no list if the last one has failed.
func (w *Work) awaitGuests(ctx context.Context, looks guests.Wait, first *guests.Inventory, judge guestJudge) (*guests.Inventory, error) {
	interruption := ctx.Err
	ctx = context.WithoutCancel(ctx)
	began, now := time.Now(), first
	var err error
	var services []string
	if now == nil {
		now, err = w.listGuests(ctx, nil)
	}
	for {
		if interruption() != nil {
			looks.Limits = looks.Hurried()
		}
		passed, pause := time.Since(began), guestsInterval
		isPatient := passed < looks.Patience
		if err == nil {
			looks.Add(now, passed)
			var lost []guests.Guest
			lost, services = judge(now)
			awaited := slices.Concat(lost, now.StillDown(w.Record.Plan().Assessment.LostGuests))
			settling := now.Settling(awaited)
			if settling == 0 && (len(lost) == 0 || !isPatient) {
				return now, nil
			}
			pause = min(pause, cmp.Or(settling, pause))
			w.Log.Meter(w.Record.Phase().Name, "waiting for "+guests.List(guests.Distinct(awaited))+" to come back")
		} else if passed >= looks.Longest() {
			return nil, err
		}
		wait.For(ctx, pause)
		now, err = w.listGuests(ctx, services)
	}
}

func (w *Work) listGuests(ctx context.Context, services []string) (listed *guests.Inventory, err error) {
	err = w.Session.Retry(ctx, func() error {
		listed, err = w.Session.ListGuests(ctx, services)
		return err
	})
	return listed, err
}
