package status

import (
	"github.com/deploy-ssh/deploy-ssh/internal/decide/moved"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// This file has the findings about moved data.

// SystemsToSurvey are those that [Readings.Moves] must know; none if the host has never moved any data.
func (r Readings) SystemsToSurvey() []string {
	if len(r.Plan.Host.Moves.Copies) == 0 {
		return nil
	}
	return []string{r.Plan.Host.Running, r.Plan.Assessment.Boots}
}

// findStops adds the units that a dead deploy keeps from starting.
func findStops(s *report.Status) {
	for _, stop := range s.Moves.Stops {
		if moved.IsBlocking(stop, s.Running) {
			findFault(s, moved.StillStopped(stop))
		}
	}
}

// findMovedData adds the writes that are out of sight, or would be after a reboot.
func (r Readings) findMovedData(s *report.Status) {
	for _, folder := range r.Moves.LeftBehind(s.Running) {
		s.Find(report.Fine, moved.LeftBehindNote(folder))
	}
	for _, c := range r.Moves.LeftBy(s.Running, r.Plan.Assessment.Boots) {
		s.Find(report.Fine, c.RebootWarning())
	}
	for _, c := range r.Moves.InUse(s.Running) {
		s.Notes = append(s.Notes, c.OldFolderNotes()...)
	}
}
