package record_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
)

func TestAcceptedUnitsInLaterNotes(t *testing.T) {
	notes := question("notes", func(w *world) string { return strings.Join(w.r.Notes()[1:].Whole(), "\n") })
	situations{
		"another unit fails too":  {then(record.Note("accepted: failed: app.service; down: db.service")), notes("accepted: down: db.service")},
		"a failure names no unit": {then(record.Note("accepted: the host has rebooted")), notes("accepted: the host has rebooted")},
		"the unit has recovered":  {then(record.Note("no longer failing: app.service")), notes("no longer failing: app.service")},
	}.run(t, acceptDegraded, probe, activate(appFails))
}
