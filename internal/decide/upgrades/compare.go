package upgrades

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
)

// Services has those of some systems, by toplevel, and the host's answers about their folders.
type Services struct {
	Systems  map[string]*system.System
	HasFiles map[string]bool
}

func (s Services) candidates(moves []Move) (all []upgrade.Candidate) {
	for _, move := range moves {
		all = append(all, upgrade.Find(s.Systems[move.From], s.Systems[move.To])...)
	}
	return all
}

func (s Services) upgrades(moves []Move) []upgrade.Upgrade {
	return upgrade.Confirm(s.candidates(moves), s.HasFiles)
}

// Folders are those that the host must be asked about.
func (s Services) Folders(moves []Move) (all []string) {
	for _, c := range s.candidates(moves) {
		all = append(all, c.Folders...)
	}
	return all
}

// Comparison is what the systems of [Plan.Moves] say about services.
type Comparison struct {
	Moves []Move
	// Upgrades are those of all moves, and Brought those between the running system and the new one.
	Upgrades, Brought []upgrade.Upgrade
	// Each has every service of the Upgrades, which name a program only once. It is empty if one may have run before this deploy.
	Each []upgrade.Candidate
	// Leaving has each service that leaves the version which the host runs, except to return to its last good one.
	Leaving []Leaving
	// Services are the names of those in the running system and in the new one; nil if these were not read.
	Services []string
	// Failure is why the comparison has not finished; nil if it has.
	Failure error
}

// BringsMajorUpgrade reports whether a service with data gets a higher major version than the running one.
func (c Comparison) BringsMajorUpgrade() bool {
	return slices.ContainsFunc(c.Brought, func(u upgrade.Upgrade) bool { return u.Major && !u.Downgrade })
}

// Leaving is a service that gets another version.
type Leaving struct {
	Service   string
	KeepsData bool
}

// Compare finds the services that change their version, given those of the [Plan.SystemsToCompare].
func (p Plan) Compare(s Services) Comparison {
	running, wanted := s.Systems[p.in.Running], s.Systems[p.in.Next]
	c := Comparison{Moves: p.Moves, Services: []string{}}
	for _, known := range []*system.System{running, wanted} {
		if known != nil {
			c.Services = slices.AppendSeq(c.Services, maps.Keys(known.Services))
		}
	}
	if len(c.Moves) == 0 {
		return c
	}
	sinceGood := map[string]bool{}
	for _, change := range upgrade.Find(s.Systems[p.in.LastGood], wanted) {
		sinceGood[change.Service] = true
	}
	direct := s.candidates(MovesTo(p.in.Next, p.in.Running))
	for i, change := range direct {
		keepsData := change.IsUpgrade(s.HasFiles)
		switch {
		case !sinceGood[change.Service]:
			direct[i].Downgrade = change.MayDowngrade()
		case change.Before != "" || change.KeepsData: // a new service has no old version, unless it replaces another one
			c.Leaving = append(c.Leaving, Leaving{change.Service, keepsData})
		}
	}
	c.Brought = upgrade.Confirm(direct, s.HasFiles)
	all := slices.Clone(direct)
	for _, move := range c.Moves {
		all = append(all, upgrade.FindSince(s.Systems[move.From], running, s.Systems[move.To])...)
	}
	c.Upgrades = upgrade.Confirm(all, s.HasFiles)
	if slices.Equal(c.Moves, MovesTo(p.in.Next, p.in.Running)) {
		c.Each = slices.DeleteFunc(direct, func(change upgrade.Candidate) bool { return !change.IsUpgrade(s.HasFiles) })
	}
	return c
}

// UpgradesWithout returns the upgrades that remain if some services have not run.
func (c Comparison) UpgradesWithout(services []string) []upgrade.Upgrade {
	if len(services) == 0 {
		return c.Upgrades
	}
	hasNotRun := func(change upgrade.Candidate) bool { return slices.Contains(services, change.Service) }
	return upgrade.Confirm(slices.DeleteFunc(slices.Clone(c.Each), hasNotRun), nil)
}
