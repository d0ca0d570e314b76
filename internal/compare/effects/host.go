package effects

import "strings"

// Host is what a host shows of the settings that a switch leaves alone. A nil one has given no answer.
type Host struct {
	// UIDs and GIDs have its local accounts, by name.
	UIDs, GIDs map[string]string
	// Passwords has the digest of some users' hashes, or [Locked]. PasswordFiles has that of the hash in some files.
	Passwords, PasswordFiles map[string]string
	// Modules are those that its kernel has loaded; nil if it doesn't say.
	Modules []string
}

// Locked stands for the password of a user who can't log in with one.
const Locked = "locked"

// ParseHost reads the lines of unapplied.sh in package storefiles. It returns nil if they are incomplete.
func ParseHost(answer string) *Host {
	if !strings.HasSuffix(answer, "\nend\n") {
		return nil
	}
	h := &Host{UIDs: map[string]string{}, GIDs: map[string]string{}, Passwords: map[string]string{}, PasswordFiles: map[string]string{}}
	tables := map[string]map[string]string{"uid": h.UIDs, "gid": h.GIDs, "password": h.Passwords, "password-file": h.PasswordFiles}
	for line := range strings.Lines(answer) {
		fact, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		subject, value, _ := strings.Cut(rest, "\t")
		if table := tables[fact]; table != nil {
			table[subject] = value
		} else if fact == "modules" {
			h.Modules = append([]string{}, strings.Fields(rest)...)
		}
	}
	return h
}
