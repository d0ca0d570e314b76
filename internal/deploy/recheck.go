package deploy

import "context"

// Recheck repeats a probe that no longer counts, for a node that has waited for others.
func (w *Worker) Recheck(ctx context.Context) {
	if w.End() == nil && w.probesFirst() {
		w.ProbeAgain(ctx)
	}
}
