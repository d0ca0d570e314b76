// Package effects finds the side effects of a switch between two systems that are no danger, but that nobody would guess. It is pure.
package effects

import (
	"encoding/json"
	"slices"
	"strings"
)

// accounts is the file with the users of a system. NixOS's own file marks the users of services, and that of userborn marks the others.
type accounts struct {
	MutableUsers *bool
	Users        []user
	Groups       []group
}

type group struct {
	Name string
	GID  *int
}

type user struct {
	Name         string
	IsSystemUser bool
	IsNormal     *bool
	UID          *int

	Password, HashedPassword, HashedPasswordFile, InitialPassword, InitialHashedPassword *string
}

func (u user) isPerson() bool { return !u.IsSystemUser && (u.IsNormal == nil || *u.IsNormal) }

// parseAccounts also takes a [SysusersFile].
func parseAccounts(text string) (a accounts, ok bool) {
	if !strings.HasPrefix(text, "{") {
		a = parseSysusers(text)
		return a, len(a.Users) > 0
	}
	err := json.NewDecoder(strings.NewReader(text)).Decode(&a)
	return a, err == nil
}

// ForgottenUsers takes that file of two systems, and returns the people whom the switch removes. NixOS keeps their ids and homes, but
// not the passwords that they have set (nixos/modules/config/update-users-groups.pl).
// Without users.mutableUsers, nobody can have set one.
func ForgottenUsers(before, after string) (names []string) {
	was, hasOld := parseAccounts(before)
	is, hasNew := parseAccounts(after)
	isImmutable := was.MutableUsers != nil && !*was.MutableUsers
	if !hasOld || !hasNew || isImmutable {
		return nil
	}
	for _, u := range was.Users {
		if u.isPerson() && !slices.ContainsFunc(is.Users, func(kept user) bool { return kept.Name == u.Name }) {
			names = append(names, u.Name)
		}
	}
	slices.Sort(names)
	return names
}
