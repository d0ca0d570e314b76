package record

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the watch's rule for services that are down without having failed, as after a reboot that has cleared their secrets.

func (a *Aftermath) hasRebooted(now host.Host) bool { return now.BootID != a.record.Last().BootID }

// NeedsAllUnits reports whether a reading must be followed by one that describes every unit.
func (a *Aftermath) NeedsAllUnits(now host.Host) bool {
	return now.Running == a.record.Last().Running && (a.hasRebooted(now) || (a.Earlier != nil && len(a.Earlier.Units) > 0))
}

// assessDown judges the services that ran before a reboot, or that an earlier watch has seen fail.
func (a *Aftermath) assessDown(now Reading) Health {
	if why := now.AllUnits.UnitsUnread; why != "" {
		return Health{Trouble: message.Of(message.Quoting("its units could not be listed", why)), Pending: true}
	}
	ignored := a.record.System().blame().Spares(now.Host)
	var names []string
	var symptoms []verdict.Symptom
	for _, u := range verdict.DownServices(now.AllUnits.Units) {
		failedEarlier := a.Earlier != nil && slices.Contains(a.Earlier.Units, u.Name)
		lostInReboot := a.hasRebooted(now.Host) && a.ranAfterDeploy(u.Name)
		if ignored(u.Name) || !(failedEarlier || lostInReboot) {
			continue
		}
		symptom := verdict.Symptom{Name: u.Name, Grace: verdict.Grace}
		if u.Queued { // the boot has not got there yet
			symptom.Grace = max(verdict.Grace, a.record.job.Limits.Reconnect)
		}
		names = append(names, u.Name)
		symptoms = append(symptoms, symptom)
	}
	if a.record.job.AcceptDegraded {
		symptoms = nil
	}
	if units, since := a.down.Update(now.At, symptoms); len(units) > 0 {
		reason := "not running: " + strings.Join(units, ", ") + prefixed("; missing secrets: ", strings.Join(now.AllUnits.Needs.Missing, ", "))
		return a.fail(FailedLate{Host: &now.Host, units: units}, verdict.Degraded, cause.LateUnits, message.Of(reason), since)
	}
	return Health{Trouble: message.Of(strings.Join(names, ", ")).After("not running: "), Pending: len(symptoms) > 0}
}

// ranAfterDeploy reports whether a unit was active when the deploy last listed those that weren't.
func (a *Aftermath) ranAfterDeploy(unit string) bool {
	for _, e := range slices.Backward(a.record.entries) {
		if e.seen != nil && (e.seen.Compared || is[Booted](e)) {
			state := e.seen.Units.ByName()[unit].Active
			return state == "" || state == "active"
		}
	}
	return false
}
