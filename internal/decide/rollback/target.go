package rollback

import (
	"cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/tocommit"
)

// Past is what a host shows about its NixOS system, or about one of its other profiles.
type Past struct {
	// Profile is empty for the NixOS system.
	Profile     string
	History     verdict.History
	Generations []host.Generation
	// Generation is the one that the profile leads to.
	Generation int
	// Records are the deploy records, by base system.
	Records map[string]host.Origin
	// Commits are the records that --to COMMIT goes by; empty for other rollbacks.
	Commits tocommit.Records
	// Unread is the host's error for a profile that could not be read.
	Unread string
	// AtFirst is what the job's first probe showed; nil before that.
	AtFirst *Sighting
}

// PastOf returns the past of a profile.
func PastOf(profile host.Profile) Past {
	return Past{
		Profile: profile.Name, History: verdict.ProfileHistory(profile), Generations: profile.Generations, Generation: profile.Generation,
		Records: map[string]host.Origin{verdict.ProfileSnapshot(profile).Running: {Deployed: profile.Deployed}},
		Unread:  profile.Unread,
	}
}

func (p Past) isSystem() bool { return p.Profile == "" }

// part is the name that the system or profile has in a selection.
func (p Past) part() string { return cmp.Or(p.Profile, nodemap.SystemProfile) }

// Target is where the system or one profile rolls back to.
type Target struct {
	Past
	// To has no system if there is nowhere to go.
	To verdict.Destination

	// obstacle keeps --run from beforeRun, which is what the host had before that run.
	obstacle  verdict.UndoObstacle
	beforeRun verdict.Destination
	// then is what the host had at the commit of --to, or why that is out of reach.
	then tocommit.Target
	// joins says that another rollback runs at the same time.
	joins bool
}

func (t Target) isMissing() bool { return t.To.System == "" }

// StaysOut reports whether the system or profile stays as it is, without holding back the node's others.
func (t Target) StaysOut() bool {
	isNewProfile := !t.isSystem() && t.obstacle == verdict.NothingEarlier
	return t.To.Rule == verdict.Untouched || isNewProfile
}

// choose finds the target. What the operator has named comes first, then another rollback's target, and then the survey.
func (in Input) choose(past Past) Target {
	t := Target{Past: past}
	other, theirTarget, hasRolledBack := past.History.LastRollback()
	t.joins = hasRolledBack && in.overlaps(other, past)

	named := in.Request.Generation(in.Node)
	if !past.isSystem() && in.choosesParts() { // a retry knows only the system's target
		named = 0
	}
	switch {
	case in.Request.UndoesRun():
		t.To, t.beforeRun, t.obstacle = in.undoRun(past)
	case in.Request.ToCommit():
		t.To, t.then = in.atCommit(past)
	case named > 0:
		t.To = past.History.To(named)
	case t.joins:
		t.To = theirTarget
	case in.action(t) != lastchange.Undo:
		t.To = past.History.Stay()
	default:
		t.To = past.History.To(0)
	}
	return t
}

// undoRun finds the target of --run. A node stays if neither the run's report nor the host shows that the run has been there.
func (in Input) undoRun(past Past) (to, beforeRun verdict.Destination, obstacle verdict.UndoObstacle) {
	run := in.Request.reported(in.Node, past.part())
	isInReport := in.Request.Undo[in.Node].Parts != nil
	if !isInReport && past.History.FirstOf(run.ID) == nil {
		return past.History.Stay(), beforeRun, 0
	}
	beforeRun, obstacle = past.History.Undo(run)
	if obstacle != 0 {
		return verdict.Destination{}, beforeRun, obstacle
	}
	return beforeRun, beforeRun, 0
}
