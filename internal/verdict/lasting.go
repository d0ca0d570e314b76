package verdict

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

const (
	// Grace is how long trouble must last to count after a deploy. The deploy of another node may have caused it.
	Grace = 10 * time.Second
	// restartGrace replaces it for a service that systemd keeps restarting, which may yet recover by itself.
	restartGrace = 30 * time.Second
)

// Symptom is a unit or a health check that fails in one reading of a host.
type Symptom struct {
	Name string
	// Grace is how long it may last.
	Grace time.Duration
	// Retry is set for a service that may yet recover.
	Retry host.Retry
}

// UnitSymptoms describes these failed units of a reading.
func UnitSymptoms(units []string, now host.Host) (all []Symptom) {
	states := now.Units.ByName()
	for _, unit := range units {
		s := Symptom{Name: unit, Grace: restartGrace, Retry: states[unit].Retry}
		if states[unit].Active == "failed" {
			s.Grace = Grace
		}
		all = append(all, s)
	}
	return all
}

// Symptoms tells lasting trouble from a disturbance, over successive readings. The zero value has seen none.
type Symptoms struct{ open map[string]openSymptom }

type openSymptom struct {
	since time.Time
	retry host.Retry
}

// Update takes all symptoms of the next reading. It returns those that every reading has shown for their grace time, and when
// the oldest of them was first seen. A service that may yet recover counts only if it has crashed again since the previous reading.
func (s *Symptoms) Update(at time.Time, seen []Symptom) (lasting []string, since time.Time) {
	previous := s.open
	s.open = map[string]openSymptom{}
	for _, now := range seen {
		was, known := previous[now.Name]
		if !known {
			was.since = at
		}
		s.open[now.Name] = openSymptom{was.since, now.Retry}
		isDown := now.Retry == host.Retry{}
		if at.Sub(was.since) < now.Grace || !(isDown || crashedBetween(was.retry, now.Retry)) {
			continue
		}
		lasting = append(lasting, now.Name)
		if since.IsZero() || was.since.Before(since) {
			since = was.since
		}
	}
	return lasting, since
}

// crashedBetween reports whether two readings prove a crash. One that finds a service up after it was down proves none.
func crashedBetween(before, now host.Retry) bool {
	return before != now && (before.Up || !now.Up)
}
