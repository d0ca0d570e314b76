package effects

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file finds the changes of existing accounts that no activation applies.
//
//   - NixOS's own script keeps their ids, and with users.mutableUsers their passwords (nixos/modules/config/update-users-groups.pl).
//   - userborn keeps their ids, and sets every password but an initial one (update_user and ensure_shadow in its main.rs).
//   - systemd-sysusers changes no existing account (sysusers.d(5)).

// SysusersFile has the accounts of a system with systemd.sysusers.enable.
const SysusersFile = "etc/sysusers.d/00-nixos.conf"

// Setting is what an [Unapplied] change is about.
type Setting string

const (
	UID      Setting = "uid"
	GID      Setting = "gid"
	Password Setting = "password"
)

// Unapplied is a change of an account that the host keeps as it is.
type Unapplied struct {
	Name    string
	Setting Setting
	// Kept and Wanted are ids. Kept is empty while nothing shows that the account exists with another one.
	Kept, Wanted string
	// File has the hash of the new password; empty if the system has that itself.
	File string
	// digest is that of the new password's hash, if the system has one. earlier is that of the hash in File before the switch.
	digest, earlier string
	// isDeclared says that the old system has the account, isInitial that the new password is only for new accounts, and isLocked
	// that the new system gives the account none.
	isDeclared, isInitial, isLocked bool
}

// password is how a system sets that of a user.
type password struct {
	File, Plain, Hash string
	IsInitial         bool
}

func (u user) password() password {
	text := func(p *string) string { return *cmp.Or(p, new("")) }
	if u.HashedPasswordFile != nil || u.Password != nil || u.HashedPassword != nil {
		return password{File: text(u.HashedPasswordFile), Plain: text(u.Password), Hash: text(u.HashedPassword)}
	}
	hasInitial := u.InitialPassword != nil || u.InitialHashedPassword != nil
	return password{Plain: text(u.InitialPassword), Hash: text(u.InitialHashedPassword), IsInitial: hasInitial}
}

// keepsPassword reports whether an existing user keeps the old password although a system has this one.
func (a accounts) keepsPassword(p password) bool {
	if a.MutableUsers != nil {
		return *a.MutableUsers
	}
	return p.IsInitial || p == password{}
}

// UnappliedChanges takes the files with the accounts of two systems. Pass what it finds to [Host.Confirm], because only the host knows
// which accounts exist, and whether somebody has made a change by hand.
func UnappliedChanges(before, after string) (all []Unapplied) {
	was, hasOld := parseAccounts(before)
	is, hasNew := parseAccounts(after)
	if !hasOld || !hasNew {
		return nil
	}
	oldUsers, oldGroups := map[string]user{}, map[string]*int{}
	for _, u := range was.Users {
		oldUsers[u.Name] = u
	}
	for _, g := range was.Groups {
		oldGroups[g.Name] = g.GID
	}
	for _, u := range is.Users {
		old, isDeclared := oldUsers[u.Name]
		all = append(all, changedID(u.Name, UID, old.UID, u.UID)...)
		from, to := old.password(), u.password()
		// An initial password has done its job once the account exists, so removing one promises nothing.
		isNoPromise := (from.IsInitial && to == password{}) || (to.IsInitial && !isDeclared)
		if from != to && !isNoPromise && is.keepsPassword(to) {
			all = append(all, changedPassword(u.Name, to, isDeclared))
		}
	}
	for _, g := range is.Groups {
		all = append(all, changedID(g.Name, GID, oldGroups[g.Name], g.GID)...)
	}
	return all
}

func changedID(name string, setting Setting, was, is *int) []Unapplied {
	if is == nil || (was != nil && *was == *is) {
		return nil
	}
	change := Unapplied{Name: name, Setting: setting, Wanted: strconv.Itoa(*is)}
	if was != nil {
		change.Kept = strconv.Itoa(*was)
	}
	return []Unapplied{change}
}

func changedPassword(name string, to password, isDeclared bool) Unapplied {
	change := Unapplied{Name: name, Setting: Password, File: to.File, isDeclared: isDeclared, isInitial: to.IsInitial}
	if to.File == "" && to.Plain == "" {
		change.isLocked = to.Hash == "" || strings.ContainsAny(to.Hash[:1], "!*")
		change.digest = fmt.Sprintf("%x", sha256.Sum256([]byte(to.Hash)))
	}
	return change
}

// parseSysusers reads lines such as "u NAME UID:GROUP" and "g NAME GID". An id that NixOS leaves open is a path.
func parseSysusers(text string) (a accounts) {
	for _, fields := range system.Table(text) {
		var id *int
		number, _, _ := strings.Cut(fields[2], ":")
		if n, err := strconv.Atoi(number); err == nil {
			id = &n
		}
		switch fields[0] {
		case "u":
			a.Users = append(a.Users, user{Name: fields[1], UID: id, IsSystemUser: true})
		case "g":
			a.Groups = append(a.Groups, group{Name: fields[1], GID: id})
		}
	}
	return a
}

// Confirm returns the changes that the host doesn't have. Without an answer from the host, those stay that the two systems prove.
func (h *Host) Confirm(changes []Unapplied) (all []Unapplied) {
	for _, c := range changes {
		switch {
		case h == nil:
		case c.Setting == Password:
			_, c.isDeclared = h.UIDs[c.Name]
		case c.Setting == UID:
			c.Kept = h.UIDs[c.Name]
		default:
			c.Kept = h.GIDs[c.Name]
		}
		keepsID := c.Kept != "" && c.Kept != c.Wanted
		keepsPassword := c.isDeclared && !h.hasPassword(c)
		if keepsID || keepsPassword {
			all = append(all, c)
		}
	}
	return all
}

// SamePasswordFiles returns the users whose hashedPasswordFile keeps its path, and whose password stays if it gets another hash, as
// from sops-nix or agenix. Only the host shows that: pass them to [Host.NoteFiles] before the switch, and then to [Host.Rotated].
func SamePasswordFiles(before, after string) (all []Unapplied) {
	was, _ := parseAccounts(before)
	is, _ := parseAccounts(after)
	for _, u := range is.Users {
		to := u.password()
		isSame := slices.ContainsFunc(was.Users, func(old user) bool { return old.Name == u.Name && old.password() == to })
		if to.File != "" && isSame && is.keepsPassword(to) {
			all = append(all, changedPassword(u.Name, to, true))
		}
	}
	return all
}

// NoteFiles adds what these users' files have now, and leaves out those that the host could not read.
func (h *Host) NoteFiles(users []Unapplied) (all []Unapplied) {
	for _, u := range users {
		if h != nil && h.PasswordFiles[u.File] != "" {
			u.earlier = h.PasswordFiles[u.File]
			all = append(all, u)
		}
	}
	return all
}

// Rotated returns those users whose files have got another hash since.
func (h *Host) Rotated(users []Unapplied) (all []Unapplied) {
	for _, u := range users {
		if h != nil && h.PasswordFiles[u.File] != "" && h.PasswordFiles[u.File] != u.earlier {
			all = append(all, u)
		}
	}
	return all
}

// hasPassword reports whether the user has the new password already.
func (h *Host) hasPassword(c Unapplied) bool {
	if h == nil {
		return false
	}
	present := h.Passwords[c.Name]
	if c.isLocked {
		return present == Locked
	}
	return present != "" && present == cmp.Or(c.digest, h.PasswordFiles[c.File])
}

// Note says what stays, and what to run.
func (c Unapplied) Note() string {
	const notApplied, run = "not applied: ", "; run this on the host: "
	switch {
	case c.Setting == UID:
		return notApplied + c.Name + " keeps the uid " + c.Kept + ", because NixOS never changes that; stop the user's processes, chown the files outside the home, and run this on the host: " +
			shell.Line("usermod", "-u", c.Wanted, c.Name)
	case c.Setting == GID:
		return notApplied + "the group " + c.Name + " keeps the gid " + c.Kept + ", because NixOS never changes that; chgrp its files, and run this on the host: " +
			shell.Line("groupmod", "-g", c.Wanted, c.Name)
	case c.isLocked:
		return notApplied + c.Name + " keeps the old password; to lock it, run this on the host: " + shell.Line("passwd", "-l", c.Name)
	case c.isInitial:
		return notApplied + c.Name + " keeps the old password, because an initial one is only for new accounts" + run + shell.Line("passwd", c.Name)
	}
	return notApplied + c.Name + " keeps the old password, because users.mutableUsers is true" + run + shell.Line("passwd", c.Name)
}
