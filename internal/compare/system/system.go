// Package system reads a NixOS system into a value: its units, its services with their programs and data, its mounts and its
// tmpfiles rules. Packages units, danger and upgrade judge that value. It is pure: a [Store] reads for it.
package system

import (
	"encoding/json"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// System is all that rules may know about one.
type System struct {
	Toplevel string
	// Store is the one that it was read from.
	Store            Store
	Units, UserUnits units.Folder
	// Quadlets are the files in /etc/containers/systemd, of which podman's generator makes units.
	Quadlets units.Folder
	// Services has those of the host, of its users and of its containers, by [Service.Name].
	Services map[string]*Service
	Mounts   Mounts
	// Tmpfiles includes the rules of containers, with the paths that the host has for their files.
	Tmpfiles []Rule
	// Inputs are the secrets, and the files in /etc, that the host's services read.
	Inputs []host.Watched
	// Named are all paths outside the store that those services name, without a kind.
	Named []host.Watched
	// Homes has the home folder of each declared user.
	Homes map[string]string
	// Files has the texts of the [Wanted] files, by their paths below the toplevel.
	Files map[string]string
	// Unread names the files that are too large to read.
	Unread []string

	references map[string][]string
	// own are the services that the system runs itself, with the paths that they see.
	own []*Service
}

// CheckUnits fails if the system may have services that we don't know of.
func (s *System) CheckUnits() error {
	if i := slices.IndexFunc(s.Unread, func(name string) bool { return path.Ext(name) == ".service" }); i >= 0 {
		return errors.New(path.Join(s.Toplevel, s.Unread[i]) + " is too large")
	}
	if len(s.Units) == 0 {
		return errors.New("found no units in " + s.Toplevel)
	}
	return nil
}

// ForSwitch returns what decides about the units when a host switches to the system or away from it.
func (s *System) ForSwitch() units.System {
	all := units.System{Units: s.Units, UserUnits: s.UserUnits, Fstab: map[string]units.Mount{}}
	for point, m := range s.Mounts {
		if !m.IsUnit && m.Kind != "swap" {
			all.Fstab[point] = units.Mount{Device: m.Device, Kind: m.Kind, Options: strings.Join(m.Options, ",")}
		}
	}
	return all
}

// Rule is a line of tmpfiles.d(5).
type Rule struct{ Type, Path, User, Argument string }

var unquoted = strings.NewReplacer(`'`, "", `"`, "")

func parseTmpfiles(text string) (all []Rule) {
	for _, fields := range Table(text) {
		if strings.Count(fields[1], "'")%2+strings.Count(fields[1], `"`)%2 == 1 { // a quoted path with spaces
			end := 2 + slices.IndexFunc(fields[2:], func(field string) bool { return strings.ContainsAny(field, `'"`) })
			fields = slices.Replace(fields, 1, end+1, strings.Join(fields[1:end+1], " "))
		}
		fields = append(fields, "", "", "", "", "")
		field := func(i int) string { return unquoted.Replace(fields[i]) }
		if file := strings.Replace(field(1), "%S", StateRoot, 1); field(0) != "" && path.IsAbs(file) {
			all = append(all, Rule{Type: field(0), Path: path.Clean(file), User: field(3), Argument: strings.TrimPrefix(field(6), "-")})
		}
	}
	return all
}

// Table returns the fields of each line of a file such as fstab, at least four.
func Table(text string) (rows [][]string) {
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); len(fields) >= 2 && !strings.HasPrefix(fields[0], "#") {
			for i := range fields {
				fields[i] = strings.ReplaceAll(fields[i], `\040`, " ")
			}
			rows = append(rows, append(fields, "", ""))
		}
	}
	return rows
}

// parseHomes reads [AccountsFile]. A system without one has only root.
func parseHomes(text string) map[string]string {
	var accounts struct{ Users []struct{ Name, Home string } }
	homes := map[string]string{"root": "/root"}
	_ = json.NewDecoder(strings.NewReader(text)).Decode(&accounts)
	for _, u := range accounts.Users {
		if path.IsAbs(u.Home) && u.Home != "/var/empty" && u.Home != "/" {
			homes[u.Name] = path.Clean(u.Home)
		}
	}
	return homes
}

// IsWithin reports whether a path is a folder or lies below it.
func IsWithin(file, folder string) bool {
	return strings.HasPrefix(file+"/", strings.TrimSuffix(folder, "/")+"/")
}
