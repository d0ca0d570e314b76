// Package tocommit finds the system that each host had at a commit, from what the hosts remember. It is pure.
//
// [Survey] finds the runs of the commit in the records of all hosts, and [Records.At] then answers for one of them.
package tocommit

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Records are what a host remembers of its NixOS system, or of one other profile.
type Records struct {
	// Part is [nodemap.SystemProfile], or the name of the profile.
	Node, Part string
	Changes    []host.Change
	// Rotations are the runs that have changed secrets, which may be all that a commit did.
	Rotations   []host.Change
	Generations []host.Generation
	// Origins have the deploy records of the systems, as far as the host was asked for them.
	Origins []host.Origin
	Now     host.Snapshot
	Fates   map[string]verdict.Fate
	// MayBeCut says that the history is so long that the host may have dropped its beginning.
	MayBeCut bool
}

// longHistory is half of the 100 lines that a host keeps when it shortens a history, because we skip lines that we can't read.
const longHistory = 50

// OfSystem returns the records of a host's system. The host must have been asked for its history. With the details of its
// generations, the records also have commits from before that history begins.
func OfSystem(node string, h host.Host) Records {
	r := Records{
		Node: node, Part: nodemap.SystemProfile, Changes: h.Changes, Rotations: h.SecretFacts.Rotations, Generations: h.Generations,
		Now: verdict.SystemSnapshot(h), Fates: verdict.SystemHistory(h).Fates,
		MayBeCut: len(h.Changes)+len(h.Outcomes)+len(h.SecretFacts.Rotations) >= longHistory,
	}
	for _, g := range h.Generations {
		r.Origins = append(r.Origins, host.Origin{System: g.System, Deployed: g.Details.Deployed})
	}
	for _, o := range h.Origins {
		o.System = h.BaseOf(o.System)
		r.Origins = append(r.Origins, o)
	}
	return r
}

// OfProfile returns the records of another profile.
func OfProfile(node string, p host.Profile) Records {
	now := verdict.ProfileSnapshot(p)
	return Records{
		Node: node, Part: p.Name, Changes: p.Changes, Generations: p.Generations,
		Origins: []host.Origin{{System: now.Running, Deployed: p.Deployed, RolledBack: p.RolledBack}},
		Now:     now, Fates: verdict.ProfileHistory(p).Fates, MayBeCut: len(p.Changes) >= longHistory,
	}
}

// OfHost returns the records of a host's system, and of the profiles that were read.
func OfHost(node string, h host.Host) (all []Records) {
	if !h.NoSystem {
		all = append(all, OfSystem(node, h))
	}
	for _, p := range h.Profiles {
		all = append(all, OfProfile(node, p))
	}
	return all
}

// event is one deploy or rollback in a host's history.
type event struct {
	// first is its first line, which has the host as it was found.
	first host.Change
	// leaves is the default that it has left, and isDefault says that it has made its own system the default at some point.
	leaves    string
	isDefault bool
}

// isRollback is also true for a rollback that has gone forward, whose line has no purpose.
func (e event) isRollback() bool {
	return e.first.Purpose == host.ForRollback || !e.first.Started.IsZero()
}

func (e event) began() time.Time { return e.first.Began() }

func (e event) by() host.Deployer {
	if e.first.Run != nil {
		return e.first.Run.By
	}
	return e.first.By
}

// commit is empty for a rollback, and for a deploy without a clean commit.
func (e event) commit() string {
	if e.first.Run == nil || e.first.Purpose != "" {
		return ""
	}
	return e.first.Run.Commit
}

// events returns the history, the oldest event first.
func (r Records) events() (all []event) {
	for _, c := range r.Changes {
		if c.Step == host.ChangeKeeps {
			continue
		}
		if len(all) == 0 || all[len(all)-1].first.Deploy != c.Deploy {
			all = append(all, event{first: c, leaves: c.Before.Profile})
		}
		if e := &all[len(all)-1]; c.Step == host.ChangeSetsDefault {
			e.leaves = c.System
			e.isDefault = e.isDefault || c.System == e.first.System
		}
	}
	return all
}

// generationOf returns the present generation if it has the system, or else the newest one that does; 0 without any.
func (r Records) generationOf(system string) (number int) {
	if system == r.Now.Profile {
		return r.Now.Generation
	}
	for _, g := range slices.Backward(r.Generations) {
		if g.System == system && !g.Details.Gone {
			return g.Number
		}
	}
	return 0
}
