package nixos

import (
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestCountdown(t *testing.T) {
	var hours []time.Duration
	log := &report.Log{Send: func(r report.Record) {
		hours = append(hours, r.Progress.RollbackAt.Sub(r.Progress.Time).Round(time.Hour)/time.Hour)
	}}
	(&countdown{log: log}).start() // this host has no timer
	c := &countdown{log: log, limit: 5 * time.Hour, busy: time.Now().Add(-2 * time.Hour)}
	c.lost()    // the timer may have started two hours ago
	c.running() // but it had not
	c.start()
	c.lost() // it runs on
	c.stop()
	if want := []time.Duration{3, 0, 5, 0}; !slices.Equal(hours, want) {
		t.Errorf("%d, want %d", hours, want)
	}
}
