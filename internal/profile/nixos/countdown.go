package nixos

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// countdown follows the host's rollback timer for the live view. The timer starts when the activation has ended and its
// services have settled. It decides nothing.
type countdown struct {
	log   *report.Log
	limit time.Duration // 0 if the host has no timer
	// busy is when the host last said that the timer had not started.
	busy  time.Time
	shown bool
}

// running notes that the activation still runs, or that its services are still settling.
func (c *countdown) running() {
	c.busy = time.Now()
	c.stop()
}

// start notes that the test login begins.
func (c *countdown) start() { c.show(c.limit) }

// lost notes that the connection is gone. The activation may have ended right after the host's last message, so this
// shows the earliest time of a rollback.
func (c *countdown) lost() { c.show(c.limit - time.Since(c.busy)) }

func (c *countdown) show(left time.Duration) {
	if c.limit > 0 && !c.shown {
		c.shown = true
		c.log.Countdown(report.Switch, left)
	}
}

func (c *countdown) stop() {
	if c.shown {
		c.shown = false
		c.log.Countdown(report.Switch, 0)
	}
}
