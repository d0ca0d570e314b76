package deploy

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
)

// goBack takes the host back, if the phase has ended in a failure that calls for that. That is the way out of a
// failure, so an interrupt doesn't end it.
func (w *Worker) goBack(ctx context.Context) {
	way := w.WayBack()
	if way == (record.Way{}) {
		return
	}
	w.diagnose(ctx) // afterwards the units have not failed any more
	if way.Secrets {
		w.Add(record.SecretsRejected{})
		return
	}
	patient, why := context.WithoutCancel(ctx), w.End().Reason
	w.Log.Line(w.Phase().Name, why+": going back to the old system")
	w.secrets.goBack(patient, way.System)
	w.kind.GoBack(patient, why)
}
