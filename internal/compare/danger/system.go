package danger

import (
	"context"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
)

// System has the few files of a system that the rules look at.
type System struct {
	// Files has their texts, by their paths below the toplevel. The text of a unit is followed by its drop-ins and its scripts.
	Files map[string]string
}

const (
	unitsFolder   = "etc/systemd/system/"
	networkFolder = "etc/systemd/network/"
	sshdConfig    = "etc/ssh/sshd_config"
	keysFolder    = "etc/ssh/authorized_keys.d/"
	sudoers       = "etc/sudoers"
	doasConf      = "etc/doas.conf"
	fstab         = "etc/fstab"
	crypttab      = "etc/crypttab"
	hostname      = "etc/hostname"
	udevRules     = "etc/udev/rules.d/99-local.rules"
	kernelParams  = "kernel-params"
	version       = "nixos-version"
	activate      = "activate"
	// accountsFile has the users and groups, which the activation script or userborn's unit refers to.
	accountsFile = "users-groups.json"
	// sudoProgram is there, without its text, if a system without sudoers has something else by the name of sudo.
	sudoProgram = "sw/bin/sudo"
)

var plainFiles = []string{sshdConfig, sudoers, doasConf, fstab, crypttab, hostname, udevRules, kernelParams, version, activate}

// wantedUnits are patterns for the units that the rules look at.
var wantedUnits = slices.Concat([]string{
	"sshd.service", "sshd.socket", "firewall.service", "nftables.service", "postgresql.service", "userborn.service", "mkswap-*.service",
	"tailscaled.service", "zerotierone.service", "dhcpcd.service", "*-netdev.service", "*.mount",
}, addressUnits, networkManagers)

var (
	// storeFile matches a file in the store. Its first group is the name of the store path.
	storeFile = regexp.MustCompile(`/[\w./-]*?/[0-9a-z]{32}-([\w+.=@-]+)(?:/[\w./@-]+)?`)
	// followed matches the names of the scripts and settings that belong to those units.
	followed = regexp.MustCompile(`^(?:firewall-start|nftables-rules|dhcpcd\.conf|users-groups\.json|userborn\.json|config-.*|unit-script-(?:network|wireguard|wg-quick)-.*-start)$`)
)

func (s System) has(file string) bool {
	_, ok := s.Files[file]
	return ok
}

func (s System) hasUnit(name string) bool { return s.has(unitsFolder + name) }

// matching returns the paths of the files whose names in a folder match any pattern, sorted.
func (s System) matching(folder string, patterns ...string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Files)), func(file string) bool {
		name, inFolder := strings.CutPrefix(file, folder)
		return !inFolder || !matchesAny(patterns, name)
	})
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, name)
		return matches
	})
}

// values returns those of a key in a unit or another file of systemd. An empty value resets the list.
func values(text, key string) (all []string) {
	for line := range strings.Lines(text) {
		value, isKey := strings.CutPrefix(strings.TrimSpace(line), key+"=")
		if isKey && value == "" {
			all = nil
		} else if isKey {
			all = append(all, value)
		}
	}
	return all
}

// Place is where a system can be read.
type Place struct {
	Store    files.Store
	Toplevel string
}

// Read reads two systems, with the keys of one user. What both have is read only from the new one's store, so the old one's usually
// gets two questions.
func Read(ctx context.Context, old, new Place, user string) (before, after System, err error) {
	r := &reader{contents: map[string]files.Content{}, listings: map[string]files.Listing{}, unread: map[string]bool{}, user: user}
	if after, err = r.system(ctx, new); err != nil {
		return before, after, err
	}
	if before, err = r.system(ctx, old); err != nil {
		return before, after, err
	}
	for name := range r.unread { // no rule may take such a file for a missing one
		before.Files[name], after.Files[name] = "", ""
	}
	if before.has(sudoers) && !after.has(sudoers) {
		answer, err := new.Store.Read(ctx, []string{new.Toplevel + "/" + sudoProgram}, files.NoText)
		if err != nil {
			return before, after, err
		}
		if answer[0].Real != "" {
			after.Files[sudoProgram] = ""
		}
	}
	return before, after, nil
}

// reader keeps the answers of the stores, by path.
type reader struct {
	contents map[string]files.Content
	listings map[string]files.Listing
	// unread has the names of the files that are too large.
	unread map[string]bool
	user   string
}

// part is a path in the store whose text goes into one of [System.Files].
type part struct{ name, path string }

// mostSteps bounds the way from a unit to its settings.
const mostSteps = 3

func (r *reader) system(ctx context.Context, at Place) (System, error) {
	s := System{Files: map[string]string{}}
	var parts []part
	for _, name := range slices.Concat(plainFiles, []string{keysFolder + r.user, unitsFolder, networkFolder}) {
		parts = append(parts, part{name, path.Join(at.Toplevel, name)})
	}
	for step := 0; len(parts) > 0 && step <= mostSteps; step++ {
		if err := r.read(ctx, at.Store, parts); err != nil {
			return s, err
		}
		var next, folders []part
		for _, p := range parts {
			switch c := r.contents[p.path]; {
			case c.Real == "":
			case c.Folder && step == 0:
				folders = append(folders, part{p.name, c.Real})
			case c.Folder:
			case !c.Whole:
				r.unread[p.name] = true
			default:
				s.Files[p.name] += c.Text + "\n"
				next = append(next, references(p.name, c.Text)...)
			}
		}
		entries, err := r.list(ctx, at.Store, folders)
		if err != nil {
			return s, err
		}
		parts = append(next, entries...)
	}
	delete(s.Files, activate) // it changes with every edit
	return s, nil
}

// references returns the files that belong to a text.
func references(name, text string) (parts []part) {
	if name != activate && !strings.HasPrefix(name, unitsFolder) {
		return nil
	}
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "Environment=") || !strings.Contains(line, "-") {
			continue
		}
		for _, m := range storeFile.FindAllStringSubmatch(line, -1) {
			p := part{name, m[0]}
			if path.Ext(m[1]) == ".json" {
				p.name = accountsFile
			}
			if followed.MatchString(m[1]) && p.name != activate && !slices.Contains(parts, p) {
				parts = append(parts, p)
			}
		}
	}
	return parts
}

func (r *reader) read(ctx context.Context, store files.Store, parts []part) error {
	var paths []string
	for _, p := range parts {
		if _, known := r.contents[p.path]; !known {
			paths = append(paths, p.path)
		}
	}
	if len(paths) == 0 {
		return nil
	}
	contents, err := store.Read(ctx, paths, files.MostBundle)
	for i, c := range contents {
		r.contents[paths[i]] = c
	}
	return err
}

// list returns the wanted entries of some folders. A unit comes before its drop-ins.
func (r *reader) list(ctx context.Context, store files.Store, folders []part) (parts []part, _ error) {
	var asked []files.Folder
	for _, f := range folders {
		if r.listings[f.path] == nil {
			asked = append(asked, files.Folder{Path: f.path})
		}
	}
	if len(asked) > 0 {
		listings, err := store.List(ctx, asked)
		if err != nil {
			return nil, err
		}
		for i, listing := range listings {
			if len(listing) == 0 {
				return nil, unlistedError(asked[i].Path)
			}
			r.listings[asked[i].Path] = slices.SortedFunc(slices.Values(listing), func(a, b files.Entry) int { return strings.Compare(a.Path, b.Path) })
		}
	}
	for _, f := range folders {
		masked := map[string]bool{}
		for _, e := range r.listings[f.path] {
			name, _, isDropIn := strings.Cut(strings.TrimPrefix(e.Path, f.path+"/"), ".d/")
			switch {
			case e.Folder || (f.name == unitsFolder && !matchesAny(wantedUnits, name)) || (isDropIn && masked[name]):
			case e.Link == "/dev/null" || strings.HasSuffix(path.Dir(e.Link), "-disabled"):
				masked[name] = true
			case path.IsAbs(e.Link):
				parts = append(parts, part{f.name + name, e.Link})
			default:
				parts = append(parts, part{f.name + name, e.Path})
			}
		}
	}
	return parts, nil
}

type unlistedError string

func (e unlistedError) Error() string { return "could not list " + string(e) }
