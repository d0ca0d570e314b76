package system

import (
	"path"
	"strings"
)

// This file finds the moves that have data if the files belong to the service. Only the host knows their owner.

// mayLeaveOwnFiles reports whether a service gives up a folder outside of /var/lib, of which no name says whether it has data.
func (e edit) mayLeaveOwnFiles(from Path, to string) bool {
	onlyChangesAccess := from.isWritable() || from.Place == ownedPlace || IsWithin(to, from.Path) || e.was.names(to, Named)
	keepsFolder := onlyChangesAccess && e.is.names(from.Path, Named)
	if IsWithin(from.Path, StateRoot) || keepsFolder || e.was.onlyReads() || e.is.mayCopy(from.Path, to) {
		return false
	}
	above := path.Dir(from.Path)
	return !disposableParent.MatchString(strings.ToLower(above)) && !e.was.callsDisposable(from.Path, above)
}

// disposableParent matches the folders whose name also applies to all that is below them, unlike /var/www or /export.
var disposableParent = words(`log|temp|backup|dump|download|torrent|build`)

// onlyReads reports whether the service's name says that it reads the data of others.
func (s *Service) onlyReads() bool { return s.isExporter() || s.isBackup() }

// HasOwnUser reports whether a user of the host exists for this service alone, or for the services of its application.
// A service that starts as root may change to a user with its own name.
func (s *Service) HasOwnUser(user string) bool {
	isShared := user == "" || user == "root" || user == "nobody" || isPersonal(s.Homes[user])
	switch {
	case isShared || s.Container != nil || s.IsUsers:
		return false
	case IsNamesake(user, s.name) || s.name == user+"d":
		return true
	}
	for _, other := range s.own {
		isRelated := IsNamesake(other.name, s.name) || IsNamesake(s.name, other.name) || other.onlyReads()
		if other.user() == user && !isRelated {
			return false
		}
	}
	return s.user() == user
}
