package danger

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has the rule for the password with which we become root. With users.mutableUsers = false, NixOS locks a password that
// isn't declared, or whose file is missing (nixos/modules/config/update-users-groups.pl). No rollback restores one that was set by hand.

// passwordFileAdvice says which files can be a hashedPasswordFile.
const passwordFileAdvice = "The host must have that file before NixOS writes the accounts: put it there first, " +
	"or use agenix, or sops-nix with `neededForUsers = true`."

// asksForRoot matches the settings with which sudo wants the password of root (sudoers(5)).
var asksForRoot = regexp.MustCompile(`(?m)^\s*Defaults\s(?:[^#\n]*[\s,])?(?:rootpw|targetpw|runaspw)\b`)

// neededPasswords returns the users whose passwords we would need in the new system.
func (c *Change) neededPasswords() []string {
	program, permission := c.Login.Elevation, withPassword
	switch program {
	case "sudo":
		permission = c.sudoPermission(c.New)
	case "doas":
		permission = c.doasPermission(c.New)
	}
	switch {
	case !c.Login.HasPassword || permission == withoutPassword || permission == denied:
		return nil
	case program == "sudo" && asksForRoot.MatchString(c.New.Files[sudoers]):
		return []string{"root"}
	}
	return c.Login.PasswordsOf
}

// passwordFile returns the file without which the activation locks a user's password; empty if there is none.
func (a accounts) passwordFile(name string) string {
	u, _ := a.user(name)
	if a.MutableUsers == nil || *a.MutableUsers || u.HashedPasswordFile == nil {
		return ""
	}
	return *u.HashedPasswordFile
}

// newPasswordFile is empty unless only the new system depends on that file. A file in the store comes with the system.
func (c *Change) newPasswordFile(name string) string {
	file := c.New.accounts().passwordFile(name)
	if file == c.Old.accounts().passwordFile(name) || !path.IsAbs(file) || storeHash.MatchString(file) {
		return ""
	}
	return file
}

func (c *Change) newPasswordFiles() []string {
	return lists.Without(lists.Map(c.neededPasswords(), c.newPasswordFile), []string{""})
}

// NeedsEarlyScripts reports whether a rule would look at [Change.EarlyScripts], once the host has answered.
func (c *Change) NeedsEarlyScripts() bool {
	return slices.ContainsFunc(c.newPasswordFiles(), func(file string) bool {
		return c.Host.Paths[file] == "" || c.Host.Paths[file] == noAnswer || isInMemory(file)
	})
}

func isInMemory(file string) bool { return isWithin(file, "/run") || isWithin(file, "/var/run") }

func losesPassword(c *Change) (all []finding) {
	if removesUser(c) != nil || slices.ContainsFunc(removesElevation(c), func(f finding) bool { return !f.unsure }) {
		return nil
	}
	for _, name := range c.neededPasswords() {
		loss := fmt.Sprintf("%s would lose the password that %s asks for", name, c.Login.Elevation)
		file := c.newPasswordFile(name)
		isMissing := c.Host.Paths[file] == "" && !c.writesBeforeSwitch(file)
		switch {
		case c.New.accounts().locksPassword(name) && !c.Old.accounts().locksPassword(name):
			all = append(all, found(loss+": none is declared, and users.mutableUsers is false", "Set the user's hashedPasswordFile. "+passwordFileAdvice)...)
		case file == "" || namesFile(c.EarlyScripts, file):
		case isMissing:
			all = append(all, found(fmt.Sprintf("%s: its hashedPasswordFile %s is missing, and users.mutableUsers is false", loss, file), passwordFileAdvice)...)
		case isInMemory(file):
			all = append(all, noteAbout("", fmt.Sprintf("at the next boot, %s, unless something writes %s before NixOS writes the accounts", loss, file))...)
		case c.Host.Paths[file] == noAnswer && !c.writesBeforeSwitch(file):
			all = append(all, doubt(fmt.Sprintf("whether the host has %s, without which %s", file, loss))...)
		}
	}
	return all
}

// writesBeforeSwitch reports whether a file is one of our secrets, or whether a step that is still to act names it.
func (c *Change) writesBeforeSwitch(file string) bool {
	return slices.Contains(c.Secrets, file) || slices.ContainsFunc(c.Steps, func(step nodemap.Step) bool {
		isPut := step.Put != nil && !step.Put.Absent && path.Clean(step.Put.Path) == file
		return isPut || namesFile(step.Run.Script+" "+strings.Join(step.Run.Words, " "), file)
	})
}

// namesFile reports whether a text has a whole path, or its folder with a variable for the name.
func namesFile(text, file string) bool {
	pattern := regexp.QuoteMeta(file) + `(?:$|[^\w.@+/-])|` + regexp.QuoteMeta(path.Dir(file)) + `["']?/["']?\$`
	return regexp.MustCompile(pattern).MatchString(text)
}
