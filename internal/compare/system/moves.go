package system

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Move says that a service will look for its files in another place. Only the host knows whether they are there.
type Move struct {
	// Service is that of the new system.
	Service *Service
	// From and To are paths on the host.
	From, To string
	// Certain is set if From has data, unless the host shows that it is a file and [Move.IsDatabase] is false.
	Certain bool
	// IsCluster is set for the data folder of PostgreSQL.
	IsCluster bool
	// Claimants are services of the old system. From also has data if its files belong to the own user of one of them.
	Claimants []*Service
}

// IsOwnedBy reports whether a move has data, given the owner of its files.
func (m Move) IsOwnedBy(user string) bool {
	return slices.ContainsFunc(m.Claimants, func(s *Service) bool { return s.HasOwnUser(user) })
}

// IsDatabase reports whether a single file with that name has data.
func (m Move) IsDatabase() bool { return databaseFile.MatchString(m.From) }

// Moves compares the services of two systems. A folder comes only once, and what moves with it doesn't come at all.
func Moves(before, after *System, lines ...MoveLine) (all []Move) {
	var found []Move
	for _, name := range slices.Sorted(maps.Keys(after.Services)) {
		was, is := before.Services[name], after.Services[name]
		switch {
		case was == nil:
			found = append(found, movesByRenaming(before, after, is)...)
		case !slices.Equal(was.Data, is.Data):
			found = append(found, movesOf(was, is)...)
		}
	}
	for _, line := range lines {
		found = append(found, line.moves(before, after, found)...)
	}
	slices.SortStableFunc(found, func(a, b Move) int {
		return cmp.Or(a.rank()-b.rank(), len(a.From)-len(b.From), len(a.Service.Name)-len(b.Service.Name))
	})
	for _, m := range found {
		if i := slices.IndexFunc(all, m.IsPartOf); i >= 0 {
			all[i].Claimants = append(all[i].Claimants, m.Claimants...)
		} else {
			all = append(all, m)
		}
	}
	return all
}

// rank is lowest for the moves that say the most about a folder.
func (m Move) rank() int {
	switch {
	case m.IsCluster:
		return 0
	case m.Certain:
		return 1
	case len(m.Claimants) > 0:
		return 2
	}
	return 3
}

// IsPartOf reports whether another move already tells about this one.
func (m Move) IsPartOf(other Move) bool {
	isOtherVolume := len(m.Service.Images) > 0 && strings.TrimPrefix(m.From, other.From) != strings.TrimPrefix(m.To, other.To)
	goesAlong := IsWithin(m.From, other.From) && IsWithin(m.To, other.To) && !isOtherVolume
	holdsCluster := other.IsCluster && IsWithin(other.From, m.From)
	return m.From == other.From || goesAlong || holdsCluster
}
