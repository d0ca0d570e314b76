package job

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Survey is what the hosts of a rollback show together. A host may lie, so a survey can only spare other hosts, or refuse the rollback.
type Survey struct {
	// Runs are all that any host remembers, the newest first. Pending are those that are still to be undone on some host.
	Runs, Pending []host.RunRecord
	// Unread are the nodes whose hosts have not answered.
	Unread []nodemap.Node
	// Newest is the latest deploy whose system a host still has, or nil. NewestOn are the nodes that have a system of its run.
	Newest   *host.Change
	NewestOn []string
	// ShowsUndone says that a host remembers the run of rollback --run, and NewestIsUndone that Newest belongs to it.
	ShowsUndone, NewestIsUndone bool
}

// NeedsSurvey reports whether the target of one host can depend on the others.
func (r *Rollback) NeedsSurvey() bool {
	return r != nil && r.Survey == nil && (len(r.Unnamed) > 0 || r.Unreported || !r.LastRun.IsZero())
}

// LacksRun reports whether neither a report nor a host has the run that rollback --run is to undo.
func (r *Rollback) LacksRun() bool {
	return r.Unreported && r.Survey != nil && !r.Survey.ShowsUndone
}

// presentDeploy returns the deploy whose system a host still has.
func presentDeploy(h verdict.History) (host.Change, bool) {
	now := h.Present()
	c, ok := h.DeployOf(now.Running, now.Profile)
	return c, ok && host.IsRunName(c.RunName()) // a host must not write our advice
}

// PresentDeploys returns the deploys that have brought the host's system and profiles.
func (p *Plan) PresentDeploys() (deploys []host.Change) {
	histories := []verdict.History{verdict.SystemHistory(p.Host)}
	for _, profile := range p.Profiles() {
		histories = append(histories, verdict.ProfileHistory(p.Host.ProfileNamed(profile.Name)))
	}
	for _, h := range histories {
		if c, ok := presentDeploy(h); ok {
			deploys = append(deploys, c)
		}
	}
	return deploys
}

// NewSurvey combines the plans of a rollback's nodes, after their probes have ended.
func NewSurvey(plans []*Plan, unread []nodemap.Node) *Survey {
	s := &Survey{Unread: unread}
	runs := map[host.RunRecord]bool{}
	nodesOf := map[string][]string{}
	for _, p := range plans {
		for _, r := range p.rollbacks() {
			for _, c := range r.history.Deploys() {
				if c.Run != nil {
					runs[*c.Run] = true
				}
			}
			if run, own, ok := p.lastRun(r); ok && (r.to.Rule == verdict.Joins || r.history.AwaitsRollback(own)) {
				s.Pending = append(s.Pending, run)
			}
			undone := p.Rollback.Undo[p.Node.Name].Parts[r.part()].ID
			if _, ok := r.history.FirstOf(undone); ok {
				s.ShowsUndone = true
			}

			c, ok := presentDeploy(r.history)
			if !ok {
				continue
			}
			nodesOf[c.RunName()] = append(nodesOf[c.RunName()], p.Node.Name)
			if s.Newest == nil || c.Began().After(s.Newest.Began()) {
				s.Newest = &c
				s.NewestIsUndone = c.IsOf(undone)
			}
		}
	}
	s.Runs = slices.SortedFunc(maps.Keys(runs), func(a, b host.RunRecord) int { return b.Time.Compare(a.Time) })
	if s.Newest != nil {
		s.NewestOn = slices.Compact(nodesOf[s.Newest.RunName()])
	}
	return s
}

// mayStillHave reports whether a run is still to be undone on some host, or selected one that has not answered.
func (s *Survey) mayStillHave(run host.RunRecord) bool {
	isSame := func(other host.RunRecord) bool { return other.ID == run.ID || other.SameRevision(run) }
	wasSelected := func(n nodemap.Node) bool {
		return slices.ContainsFunc(n.SelectedParts(), func(part string) bool { return run.Selects(n.Name, part) })
	}
	return slices.ContainsFunc(s.Pending, isSame) || slices.ContainsFunc(s.Unread, wasSelected)
}
