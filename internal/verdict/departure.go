package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// This file finds the systems that a host has rolled back from. Nothing should lead back to one of them without a warning.

// HasLeft reports whether the host has left a system because that failed, or because somebody rolled it back.
func (a Assessment) HasLeft(h host.Host, system string) bool {
	if f := a.LeftBehind; f != nil && f.System == system && (len(f.Units) > 0 || f.Step+f.Snippet != "" || Verdict(f.Verdict) == WentBack) {
		return true
	}
	if system == h.BaseOf(h.Running) {
		return false
	}
	if deploy := lastDeployOf(h, system); deploy != "" && (h.RescueOf(deploy).Emergency || h.RescueOf(deploy).Stuck) {
		return true
	}
	return a.History != nil && slices.Contains([]Fate{FateRolledBack, FateFailed}, a.History.Fates[system])
}

// TimerUndid reports whether the host has undone the last start of a system by itself, because no login confirmed it. That
// doesn't show a fault of the system: the deployer may have died, or lost its own connection.
func TimerUndid(h host.Host, system string) bool {
	if system == h.BaseOf(h.Running) {
		return false
	}
	if f := h.Failure; f != nil && f.System == system && Verdict(f.Verdict) == RolledBack {
		return true
	}
	deploy := lastDeployOf(h, system)
	timer := h.WayBack(deploy)
	return deploy != "" && (h.Rescue.Run == deploy || (timer.GoesBack() && timer.State == "ended"))
}

// lastDeployOf returns the id of the last deploy or rollback that has brought a system; empty if the history has none.
func lastDeployOf(h host.Host, system string) string {
	for _, c := range slices.Backward(h.Changes) {
		if c.System == system && c.Step != host.ChangeKeeps {
			return c.Deploy
		}
	}
	return ""
}

// RestoredSecrets reports whether the last change of a host was to take back new secrets: after a failure, by the rollback timer,
// or by a rollback. The host doesn't remember their values.
func RestoredSecrets(h host.Host) bool {
	if n := len(h.Runs); n > 0 {
		timer := h.Runs[n-1]
		hasSwitched := slices.ContainsFunc(h.Runs, func(r host.Run) bool { return r.ID == timer.ID && r.System != timer.System })
		if timer.GoesBack() && timer.State == "ended" && !hasSwitched && !hasRotatedSince(h, timer.ID) {
			return true
		}
	}
	if len(h.Changes) == 0 {
		return false
	}
	last := h.Changes[len(h.Changes)-1]
	afterFailure := last.Step == host.ChangeKeeps && last.Purpose == host.ForFailure
	byRollback := last.Purpose == host.ForRollback && last.KeepsSystem()
	return (afterFailure || byRollback) && !hasRotatedSince(h, last.Deploy)
}

// hasRotatedSince reports whether a later deploy has changed secrets successfully. The id of a deploy begins with its time.
func hasRotatedSince(h host.Host, deploy string) bool {
	return slices.ContainsFunc(h.SecretFacts.Rotations, func(c host.Change) bool { return c.Deploy > deploy })
}
