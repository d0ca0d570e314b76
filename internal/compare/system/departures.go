package system

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file finds the services that leave their SQL database for another one.

// Departure says that a service gets another database. Another address for the same one is none.
type Departure struct {
	// Service is that of the new system. Of the services of one application, it has the shortest name.
	Service  *Service
	From, To Engine
	// FromName and ToName are set if only the name of the database changes.
	FromName, ToName string
	// SQLiteIn are the folders of the service. They are set if the systems can't tell alone, and it then takes a SQLite file there.
	SQLiteIn []string
}

// Departures compares the services of two systems. An application with several services comes only once.
func Departures(before, after *System) (all []Departure) {
	names := slices.SortedFunc(maps.Keys(after.Services), func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	for _, name := range names {
		was, is := before.Services[name], after.Services[name]
		if was == nil || was.Text() == is.Text() || !(was.namesEngine() || is.namesEngine()) {
			continue
		}
		d, leaves := departureOf(was, is)
		if !leaves {
			continue
		}
		switch i := slices.IndexFunc(all, d.isSame); {
		case i < 0:
			all = append(all, d)
		case len(all[i].SQLiteIn) > 0:
			all[i].SQLiteIn = lists.Union(all[i].SQLiteIn, d.SQLiteIn)
		}
	}
	return all
}

// departureOf has one rule for each kind of departure.
func departureOf(was, is *Service) (d Departure, leaves bool) {
	old, new := was.Database(), is.Database()
	d = Departure{Service: is, From: old.Server(), To: new.Server()}
	usedServer := old.Evidence > byOrder && !old.isSQLite()
	usesServer := new.Evidence > byOrder && d.To != ""
	switch {
	case !usedServer && usesServer: // SQLite is the default of most programs, so their settings need not name it
		d.From, d.SQLiteIn = SQLite, was.ownFolders()
		return d, len(d.SQLiteIn) > 0
	case d.From == "":
		return d, false
	case d.To != "" && d.To != d.From:
		return d, usesServer || old.Evidence == new.Evidence
	case usedServer && new.isSQLite():
		d.To = SQLite
		return d, true
	case old.Evidence >= byAddress && new.Evidence <= byOrder:
		return backToDefault(d, was, old.Evidence)
	case d.From == d.To && len(old.Names) == 1 && len(new.Names) == 1:
		d.FromName, d.ToName = old.Names[0], new.Names[0]
		return d, d.FromName != d.ToName && is.createsDatabase(d.ToName)
	}
	return d, false
}

// backToDefault judges a service whose settings name no server any more, so that its program may use SQLite.
func backToDefault(d Departure, was *Service, evidence Evidence) (_ Departure, leaves bool) {
	is := d.Service
	hidden := is.hiddenSettings()
	hasNewFile := len(lists.Without(hidden, was.hiddenSettings())) > 0 // that is where settings go once they have a password
	isSetupJob := is.Settings.Last("Type") == "oneshot"
	if hasNewFile || isSetupJob {
		return d, false
	}
	d.To = SQLite
	// The settings may also have moved to an old file, and a program that only needed an address may know no other engine.
	if len(hidden) > 0 || evidence < byChoice {
		d.SQLiteIn = is.ownFolders()
	}
	return d, len(is.ownFolders()) > 0
}

// ownFolders returns the outermost paths that may have the service's data.
func (s *Service) ownFolders() (all []string) {
	var folders []string
	for _, p := range s.Data {
		isKept := !p.Expendable && !p.Volatile
		isOwn := p.Certainty == Certain || (p.Certainty == Guessed && len(s.Images) == 0)
		if isKept && isOwn {
			folders = append(folders, p.Path)
		}
	}
	for _, folder := range lists.Union(folders) {
		isInside := slices.ContainsFunc(all, func(outer string) bool { return IsWithin(folder, outer) })
		if !isInside || databaseFile.MatchString(folder) {
			all = append(all, folder)
		}
	}
	return all
}

// isSame reports whether two services of one application make the same change.
func (d Departure) isSame(other Departure) bool {
	a, b := d.Service, other.Service
	makesSameChange := d.From == other.From && d.To == other.To && d.FromName == other.FromName
	sharesFolder := slices.ContainsFunc(a.ownFolders(), func(folder string) bool { return slices.Contains(b.ownFolders(), folder) })
	hasNoFolder := len(a.Folders(Certain)) == 0 || len(b.Folders(Certain)) == 0
	areNamesakes := a.Container == b.Container && IsNamesake(a.name, b.name)
	return makesSameChange && (sharesFolder || (hasNoFolder && areNamesakes))
}
