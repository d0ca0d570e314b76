package deploy

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
)

// goBack takes the host back, if the phase has ended in a failure that calls for that. That is the way out of a
// failure, so an interrupt doesn't end it.
func (w *Worker) goBack(ctx context.Context) {
	way := w.WayBack()
	if way.Stays() {
		return
	}
	w.diagnose(ctx) // afterwards the units have not failed any more
	patient, why := context.WithoutCancel(ctx), w.End().Reason
	for _, old := range way.Profiles {
		w.Log.Doing(w.Phase().Name, "rolling back the profile "+old.Name+": "+why)
		w.profiles.Return(patient, old)
	}
	switch {
	case way.Secrets:
		w.Add(record.SecretsRejected{})
		return
	case way.System == "":
		w.Add(record.ProfilesReturned{})
		return
	}
	w.Log.Doing(w.Phase().Name, "rolling back to the old system: "+why)
	w.secrets.goBack(patient, way.System)
	w.kind.GoBack(patient, why)
}
