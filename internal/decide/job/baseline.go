package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file says for which earlier deploys a job answers. A unit that one of them has broken counts until a deploy succeeds.

// NotesOf selects the notes of a host that count in an activation or a reboot. The review judges unfinished steps, because the steps
// after the activation may repair the host.
func (p *Plan) NotesOf(h host.Host) verdict.Notes {
	return verdict.Notes{Activation: verdict.UnprovenActivation(h), Secrets: p.AnswersForOldSecrets(), Watches: p.OpenWatches()}
}

// OpenWatches returns the failed and unfinished watches of what the host runs, and of its last good system. A rollback has none,
// because it must not be held up.
func (p *Plan) OpenWatches() (open []host.WatchRecord) {
	if !p.Policy.BringsSystem || !p.MakesRun() {
		return nil
	}
	h := p.Host
	add := func(changes []host.Change, system string) {
		if watch := verdict.OpenWatch(changes, system); watch != nil {
			open = append(open, *watch)
		}
	}
	add(h.Changes, h.BaseOf(h.Running))
	add(h.Changes, h.BaseOf(verdict.StartingPoint(h, "")))
	for _, profile := range h.Profiles {
		add(profile.Changes, verdict.ProfileSnapshot(profile).Running)
	}
	return open
}

// Inherited names the failing units of a host that those watches hold against this deploy.
func (p *Plan) Inherited(h host.Host) []string {
	old := verdict.Baseline{Failed: h.Failing()}.WithoutLateFailures(p.OpenWatches()...)
	return slices.DeleteFunc(h.Failing(), func(unit string) bool { return slices.Contains(old.Failed, unit) })
}

// excusedInWatch names the units that a later deploy may take for old failures, if this one's watch doesn't finish.
func (p *Plan) excusedInWatch() []string {
	if p.AcceptDegraded {
		return p.Host.Failing()
	}
	old := verdict.BaselineOf(p.Host, p.NotesOf(p.Host))
	old.Failed = slices.Concat(old.Failed, p.Host.Restarting)
	return old.WithoutLateFailures(p.OpenWatches()...).Failed
}
