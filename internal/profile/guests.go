package profile

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// guestsInterval is the pause between two looks at containers and guests that are down.
const guestsInterval = 2 * time.Second

// AwaitGuests gives the containers and guests that a restart has stopped some time to come back, and updates the reading.
// If the host stops answering, its last answer counts.
func (w *Work) AwaitGuests(ctx context.Context, reading *guests.Reading, patience time.Duration) {
	lost, _ := reading.Stopped()
	lacksInventory := reading.Record != nil && reading.Now == nil
	if len(lost) == 0 && !lacksInventory {
		return
	}
	w.pollGuests(ctx, patience, func() string {
		now, err := w.Session.ListGuests(ctx, reading.RestartedServices())
		if err != nil {
			return ""
		}
		reading.Now = now
		lost, _ := reading.Stopped()
		return guests.List(lost)
	})
}

// GuestsBeforeReboot lists the containers and guests for [Work.AwaitGuestsAfterReboot]. A failure is only a note, because
// a hung engine is a common reason for a reboot.
func (w *Work) GuestsBeforeReboot(ctx context.Context) *guests.Inventory {
	before, err := w.listGuests(ctx)
	w.Note("could not list the containers and guests, so they were not checked after the reboot", err)
	return before
}

// AwaitGuestsAfterReboot gives those that start at boot some time to come back. An interrupt doesn't shorten that time,
// because a container that is still starting would then count as lost.
func (w *Work) AwaitGuestsAfterReboot(ctx context.Context, before *guests.Inventory) guests.Reboot {
	if !before.RunsAny() {
		return guests.Reboot{}
	}
	ctx = context.WithoutCancel(ctx)
	p := w.Record.Plan()
	reboot := guests.Reboot{Before: before, AwaitsSpecialisation: p.Variant.Name != ""}
	var err error
	w.pollGuests(ctx, p.GuestsPatience(), func() string {
		var now *guests.Inventory
		if now, err = w.listGuests(ctx); err != nil {
			return "the containers and guests"
		}
		reboot.Earlier, reboot.Now = reboot.Now, now
		lost, _ := reboot.Stopped()
		return guests.List(lost)
	})
	if err != nil { // what an earlier list shows as down may be back by now
		w.Note("could not list the containers and guests after the reboot", err)
		reboot.Now = nil
	}
	return reboot
}

func (w *Work) listGuests(ctx context.Context) (listed *guests.Inventory, err error) {
	err = w.Session.Retry(ctx, func() error {
		listed, err = w.Session.ListGuests(ctx, nil)
		return err
	})
	return listed, err
}

// pollGuests calls look until it names nothing to wait for, or the time is up. It always allows a second look.
func (w *Work) pollGuests(ctx context.Context, patience time.Duration, look func() string) {
	down := look()
	for deadline := time.Now().Add(patience); down != "" && time.Now().Before(deadline); down = look() {
		w.Log.Meter(w.Record.Phase().Name, "waiting for "+down+" to come back")
		if !wait.For(ctx, guestsInterval) {
			return
		}
	}
}
