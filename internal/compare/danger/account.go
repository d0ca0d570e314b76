package danger

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file follows the login user: its account, its groups, and its way to become root.

// accounts is users-groups.json (nixos/modules/config/users-groups.nix), or the file of userborn, which has the same shape.
type accounts struct {
	MutableUsers *bool
	Users        []user
	Groups       []struct {
		Name    string
		Members []string
	}
}

type user struct {
	Name, Group, Shell, Home, Expires string

	Password, HashedPassword, HashedPasswordFile, InitialPassword, InitialHashedPassword *string
}

func (u user) hasPassword() bool {
	password := cmp.Or(u.HashedPasswordFile, u.Password, u.HashedPassword, u.InitialPassword, u.InitialHashedPassword)
	return password != nil && *password != "!"
}

// locksPassword reports whether the activation takes away the password of a user.
func (a accounts) locksPassword(name string) bool {
	u, isDeclared := a.user(name)
	return isDeclared && a.MutableUsers != nil && !*a.MutableUsers && !u.hasPassword()
}

// accounts has no users if the system has no such file.
func (s System) accounts() (a accounts) {
	if json.NewDecoder(strings.NewReader(s.Files[accountsFile])).Decode(&a) != nil {
		return accounts{}
	}
	return a
}

func (a accounts) user(name string) (user, bool) {
	i := slices.IndexFunc(a.Users, func(u user) bool { return u.Name == name })
	if i < 0 {
		return user{}, false
	}
	return a.Users[i], true
}

// groupsOf returns the groups that list a user as a member.
func (a accounts) groupsOf(name string) (groups []string) {
	for _, g := range a.Groups {
		if slices.Contains(g.Members, name) {
			groups = append(groups, g.Name)
		}
	}
	return groups
}

// inGroup returns a test of whether the login user is in a group that matches a pattern.
func (c *Change) inGroup(s System) func(string) match {
	a := s.accounts()
	// The system decides only about its own users and groups. Others come from a directory, or were made by hand.
	groups := slices.Clone(c.Host.Groups)
	u, isDeclared := a.user(c.Login.User)
	if isDeclared {
		for _, g := range slices.Concat(a.Groups, c.Old.accounts().Groups) {
			groups = slices.DeleteFunc(groups, func(name string) bool { return name == g.Name })
		}
		groups = append(groups, u.Group)
	}
	groups = append(groups, a.groupsOf(c.Login.User)...)
	return func(pattern string) match {
		if !isDeclared && c.Host.Groups == nil {
			return maybe
		}
		return anyOf(groups, func(group string) match { return matchIf(matchesAny([]string{pattern}, group)) })
	}
}

func removesUser(c *Change) []finding {
	before, after := c.Old.accounts(), c.New.accounts()
	if c.Host.Server == "" || c.Login.Local || len(before.Users) == 0 || len(after.Users) == 0 {
		return nil
	}
	was, wasDeclared := before.user(c.Login.User)
	is, isDeclared := after.user(c.Login.User)
	isMutable := func(a accounts) bool { return a.MutableUsers == nil || *a.MutableUsers }
	refuses := func(u user) bool { return slices.Contains([]string{"nologin", "false"}, path.Base(u.Shell)) }
	switch {
	case wasDeclared && !isDeclared:
		return found(fmt.Sprintf("the user %s, whom you log in as, would be removed", c.Login.User), c.anotherUser())
	case !isDeclared && c.Host.LocalUser && isMutable(before) && !isMutable(after):
		return found(fmt.Sprintf("the user %s, whom you log in as, would be removed: it is not declared, and users.mutableUsers becomes false", c.Login.User), c.anotherUser())
	case is.Expires != was.Expires && is.Expires != "" && is.Expires <= c.Host.Date: // PAM refuses from the start of that day
		return found(fmt.Sprintf("the user %s, whom you log in as, would have expired on %s", c.Login.User, is.Expires), c.anotherUser())
	case refuses(is) && !refuses(was):
		return found(fmt.Sprintf("the user %s, whom you log in as, would get the shell %s", c.Login.User, path.Base(is.Shell)), c.anotherUser())
	}
	return nil
}

// permission is what the rules of sudo or doas say about becoming root.
type permission int

const (
	unknownPermission permission = iota
	denied
	withPassword
	withoutPassword
)

// sudoRule has the users, the targets and the commands of a line of sudoers(5).
var sudoRule = regexp.MustCompile(`^\s*((?:[^\s,=]+\s*,\s*)*[^\s,=]+)\s+\S+\s*=\s*(?:\(([^)]*)\))?(.*)`)

// sudoComment doesn't match a user id such as #1000.
var sudoComment = regexp.MustCompile(`^#(?:\D|$)`)

// sudoPermission follows the last rule that lets the login user run all commands.
func (c *Change) sudoPermission(s System) permission {
	result := denied
	for line := range strings.Lines(strings.ReplaceAll(s.Files[sudoers], "\\\n", " ")) {
		m := sudoRule.FindStringSubmatch(line)
		switch first, _, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case strings.Contains(first, "include"), strings.HasSuffix(first, "_Alias"), strings.Contains(line, "!authenticate"), strings.Contains(line, "exempt_group"):
			return unknownPermission
		case m == nil || sudoComment.MatchString(first) || strings.HasPrefix(first, "Defaults"):
			continue
		}
		target, _, _ := strings.Cut(m[2], ":")
		asRoot := m[2] == "" || strings.Contains(target, "ALL") || strings.Contains(target, "root")
		applies := inPatternList(strings.ReplaceAll(m[1], " ", ""), c.isNamed(s, "%"))
		granted, coversShell := shellPermission(m[3])
		switch {
		case applies == no || !asRoot || !coversShell:
		case applies == maybe:
			return unknownPermission
		default:
			result = granted
		}
	}
	return result
}

// shellPermission returns what the commands of a sudo rule say about running sh, if they say anything about it.
func shellPermission(commands string) (result permission, coversShell bool) {
	tag := withPassword
	for command := range strings.SplitSeq(commands, ",") {
		if strings.Contains(command, "NOPASSWD:") {
			tag = withoutPassword
		} else if strings.Contains(command, "PASSWD:") {
			tag = withPassword
		}
		program, _, _ := strings.Cut(strings.TrimSpace(command[strings.LastIndex(command, ":")+1:]), " ")
		if program == "!ALL" {
			result, coversShell = denied, true
		} else if program == "ALL" || matchesAny([]string{path.Base(program)}, "sh") {
			result, coversShell = tag, true
		}
	}
	return result, coversShell
}

// isNamed returns a test of a user or, after a prefix, a group.
func (c *Change) isNamed(s System, groupPrefix string) func(string) match {
	return func(name string) match {
		group, isGroup := strings.CutPrefix(name, groupPrefix)
		switch {
		case strings.ContainsAny(name, "#+") || strings.Trim(group, "0123456789") == "": // by its id, or a netgroup
			return maybe
		case isGroup:
			return c.inGroup(s)(group)
		}
		return matchIf(name == c.Login.User || name == "ALL")
	}
}

// doasRule has the action, the options, the identity, the target and the command of a line of doas.conf(5).
var doasRule = regexp.MustCompile(`^\s*(permit|deny)\s+((?:(?:nopass|nolog|persist|keepenv|setenv\s*\{[^}]*\})\s+)*)(\S+)(?:\s+as\s+(\S+))?(?:\s+cmd\s+(\S+))?`)

func (c *Change) doasPermission(s System) permission {
	result := denied
	for line := range strings.Lines(s.Files[doasConf]) {
		m := doasRule.FindStringSubmatch(line)
		if m == nil || (m[4] != "" && m[4] != "root") || (m[5] != "" && path.Base(m[5]) != "sh") {
			continue
		}
		switch applies := c.isNamed(s, ":")(m[3]); {
		case applies == no:
		case applies == maybe:
			return unknownPermission
		case m[1] == "deny":
			result = denied
		case strings.Contains(m[2], "nopass"):
			result = withoutPassword
		default:
			result = withPassword
		}
	}
	return result
}

var requireTTY = regexp.MustCompile(`(?m)^\s*Defaults\s[^#\n]*\brequiretty`)

func requiresTTY(rules string) bool {
	return requireTTY.MatchString(rules) && !strings.Contains(rules, "!requiretty")
}

// groupOnlyWrapper matches the group and the name of a setuid program that others can't run (nixos/modules/security/wrappers).
var groupOnlyWrapper = regexp.MustCompile(`chown root:([a-z][\w-]*) "\$wrapperDir/(\w+)"\s+chmod "[ugrwxs,+-]+"`)

// setuidObstacle says why sudo or doas can't work, whatever its rules allow; empty if nothing is in the way.
func (c *Change) setuidObstacle(s System) string {
	if c.Login.User == "root" {
		return ""
	}
	for _, m := range groupOnlyWrapper.FindAllStringSubmatch(s.Files[unitsFolder+wrappersUnit], -1) {
		if m[2] == c.Login.Elevation && c.inGroup(s)(m[1]) == no {
			return "only the group " + m[1] + " could run it"
		}
	}
	sshd := "sshd.service"
	if s.hasUnit("sshd.socket") {
		sshd = "sshd@.service"
	}
	if c.Host.overSSHD() && c.listens(s) && isOn(lastValue(s.Files[unitsFolder+sshd], "NoNewPrivileges")) {
		return sshd + " would have NoNewPrivileges"
	}
	return ""
}

func removesElevation(c *Change) []finding {
	program, file, permitted := c.Login.Elevation, sudoers, c.sudoPermission
	if program == "doas" {
		file, permitted = doasConf, c.doasPermission
	}
	if (program != "sudo" && program != "doas") || c.New.has(sudoProgram) || removesUser(c) != nil {
		return nil
	}
	const advice = "To change how you become root, first deploy the new method beside the old one. Then set the node's `elevate`, and remove the old method."
	switch was, is := permitted(c.Old), permitted(c.New); {
	case was == denied:
	case !c.New.has(file):
		return found(fmt.Sprintf("%s would be removed, and %s becomes root with it", program, c.Login.User), advice)
	case is != denied && c.setuidObstacle(c.New) != "" && c.setuidObstacle(c.Old) == "":
		return found(fmt.Sprintf("%s would no longer work for %s, because %s", program, c.Login.User, c.setuidObstacle(c.New)), "")
	case requiresTTY(c.New.Files[file]) && !requiresTTY(c.Old.Files[file]):
		return found("sudo would require a terminal (requiretty), and a deploy has none", "Add `Defaults:"+c.Login.User+" !requiretty`.")
	case was == unknownPermission || is == unknownPermission:
		sameGroups := slices.Equal(c.Old.accounts().groupsOf(c.Login.User), c.New.accounts().groupsOf(c.Login.User))
		if is != withoutPassword && (!sameGroups || withoutHashes(c.Old.Files[file]) != withoutHashes(c.New.Files[file])) {
			return doubt(fmt.Sprintf("whether %s still lets %s become root: its rules have aliases, includes or ids", program, c.Login.User))
		}
	case is == denied:
		return found(fmt.Sprintf("%s would no longer let %s become root", program, c.Login.User), advice)
	case was == withoutPassword && is == withPassword && !c.Login.HasPassword && !c.sudoAsksOurAgent():
		return found(fmt.Sprintf("%s would ask %s for a password, and this run has none", program, c.Login.User),
			fmt.Sprintf("Make sure that the user has a password, and run `deploy-ssh apply %s --ask-password`.", c.Node))
	}
	return nil
}

// sudoAsksOurAgent looks for the line that NixOS adds with pam_ssh_agent_auth or pam_rssh; see security/pam.nix.
func (c *Change) sudoAsksOurAgent() bool {
	return c.Login.ForwardsAgent && strings.Contains(c.New.Files[sudoers], "env_keep+=SSH_AUTH_SOCK")
}
