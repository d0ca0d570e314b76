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
	look := func() bool {
		now, err := w.Session.ListGuests(ctx, reading.RestartedServices())
		if err == nil {
			reading.Now = now
		}
		return err == nil
	}
	down := func() string {
		lost, _ := reading.Stopped()
		return guests.List(lost)
	}
	deadline := time.Now().Add(patience)
	lacksInventory := reading.Record != nil && reading.Now == nil
	if !lacksInventory && down() == "" {
		return
	}
	for look() && down() != "" && time.Now().Before(deadline) {
		w.Log.Meter(w.Record.Phase().Name, "waiting for "+down()+" to come back")
		if !wait.For(ctx, guestsInterval) {
			return
		}
	}
}
