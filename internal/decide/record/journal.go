package record

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/journal"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// JournalRead is the journal of an activation or of our restarts. It gives only notes.
type JournalRead struct{ Reading journal.Reading }

// mostEmergencies bounds the notes about them.
const mostEmergencies = 5

func (e JournalRead) assess(r *Record) (f finding) {
	note := func(words string, services []string) {
		services = lists.Filter(services, func(service string) bool { return !strings.HasPrefix(service, "user@") })
		if text := prefixed(words, strings.Join(services, ", ")); !slices.Contains(r.Notes().Whole(), text) {
			f.note(text)
		}
	}
	note("killed with SIGKILL, because its stop timed out (see TimeoutStopSec): ", e.Reading.Killed())
	note("its stop left processes running (see KillMode): ", e.Reading.LeftRunning())
	emergencies := e.Reading.Emergencies()
	for _, logged := range emergencies[:min(len(emergencies), mostEmergencies)] {
		f.quote(message.Quoting(logged.Unit+" logged an emergency after its reload", logged.Line))
	}
	return f
}

// StillRefused has the reloads of an earlier deploy that nginx has refused, and that no restart has made up for.
type StillRefused []host.LoggedLine

func (e StillRefused) update(k *job.Known)  { k.Host.RefusedReloads = e }
func (StillRefused) assess(*Record) finding { return finding{} }

// HasRestartedUnits reports whether our last restart, for secrets or stale services, has had anything to do.
func (r System) HasRestartedUnits() bool { return len(lastOrZero[Restarted](r.Record).Restarted) > 0 }

// CyclesSeen has the ordering cycles that explain why units did not start at boot. It changes no verdict.
type CyclesSeen message.List

func (CyclesSeen) assess(*Record) finding { return finding{} }

// UnstartedAtBoot names the units that have failed the deploy because our reboot has not started them.
func (r Outcome) UnstartedAtBoot() []string {
	booted, ok := last[Booted](r.Record)
	if !ok {
		return nil
	}
	damage := verdict.CompareBoot(booted.Baseline.Down, booted.Host.Units)
	return lists.Filter(damage.Unstarted, func(unit string) bool { return slices.Contains(r.End().Units, unit) })
}
