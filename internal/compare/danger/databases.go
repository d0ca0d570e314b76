package danger

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// This file has the rule for a service that leaves its SQL database. We can't see whether somebody has migrated the data, so
// that takes an acceptance.

// sqliteFolders are those in which the host must look for SQLite files.
func (c *Change) sqliteFolders() (all []string) {
	for _, d := range c.departures() {
		all = append(all, d.SQLiteIn...)
	}
	return all
}

func leavesDatabase(c *Change) (all []finding) {
	for _, d := range c.departures() {
		file, has := c.Host.sqliteFile(d.SQLiteIn)
		if len(d.SQLiteIn) > 0 && has == no {
			continue
		}
		f := departureFinding(d, file)
		f.unsure = c.undoesDeparture(d)
		all = append(all, f)
	}
	return all
}

// sqliteFile returns one in some folders, other than a cache.
func (h Host) sqliteFile(folders []string) (file string, has match) {
	for _, folder := range folders {
		files, isAnswered := h.SQLite[folder]
		for _, file := range files {
			name := strings.TrimSuffix(strings.TrimPrefix(file, folder), path.Ext(file))
			if !isTransient(name) {
				return file, yes
			}
		}
		if !isAnswered {
			has = maybe
		}
	}
	return "", has
}

// departureFinding names the service and the database that it gives up in its subject, so that the way back needs its own acceptance.
func departureFinding(d system.Departure, sqliteFile string) finding {
	old, new := fmt.Sprintf("its %s database", d.From), fmt.Sprintf("one in %s", d.To)
	switch {
	case d.FromName != "":
		old, new = fmt.Sprintf("the %s database %s", d.From, d.FromName), "the new database "+d.ToName
	case d.From == system.SQLite && sqliteFile != "":
		old += " " + sqliteFile
	case d.From == system.SQLite:
		old = "any SQLite database that it has"
	}
	return finding{
		subject: d.Service.Name + "-" + cmp.Or(d.FromName, strings.ToLower(string(d.From))),
		text:    fmt.Sprintf("%s would leave %s for %s", d.Service.Title(), old, new),
		advice:  "The data doesn't move by itself. Migrate it first, as the application's manual describes, and then accept this.",
	}
}

// undoesDeparture reports whether the service returns to the database that it had before a deploy which has failed.
func (c *Change) undoesDeparture(d system.Departure) bool {
	return c.BeforeFailure != nil && !slices.ContainsFunc(system.Departures(c.BeforeFailure, c.New.System), func(other system.Departure) bool {
		return other.Service == d.Service
	})
}
