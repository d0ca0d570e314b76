package record

import "github.com/deploy-ssh/deploy-ssh/internal/verdict"

// LostInReboot reports whether we have rebooted the host, and can't reach it any more.
func (r Outcome) LostInReboot() bool {
	end := r.End()
	return end != nil && happened[Down](r.Record) && (end.Verdict == verdict.Unknown || end.Verdict == verdict.NoLogin)
}
