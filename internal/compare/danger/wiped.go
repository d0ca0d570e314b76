package danger

import (
	"context"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
)

// This file has the rules about files that don't last: those that systemd-tmpfiles deletes, and those on a tmpfs.

// tmpfilesPaths returns the paths of the lines of tmpfiles.d(5) that have one of some types.
func (s System) tmpfilesPaths(types string) (all []string) {
	for _, f := range table(unquoted.Replace(s.tmpfiles)) {
		if strings.Contains(types, f[0][:1]) {
			all = append(all, path.Clean(strings.TrimSuffix(f[1], "/*")))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// wipedState returns the folders that a new rule deletes, unless that looks intended.
func (c *Change) wipedState() []string {
	intended := slices.Concat(c.Old.tmpfilesPaths("DR"), c.New.tmpfilesPaths("CL")) // a copy or a link replaces the folder
	return slices.DeleteFunc(c.New.tmpfilesPaths("DR"), func(folder string) bool {
		if slices.Contains(intended, folder) || c.Old.linksToPrivate(folder) {
			return true
		}
		was, is := c.Old.keepsStateIn(folder), c.New.keepsStateIn(folder)
		if was || is {
			return was != is // a service is retired, or a new one starts afresh
		}
		return isTemporary(folder) || c.prunesState(folder)
	})
}

// isTemporary adds to [isDisposable] what the rules of NixOS and its packages clear at each boot.
func isTemporary(file string) bool {
	isAround := func(root string) bool { return isWithin(file, root) }
	hasSuchAName := matchesAny([]string{"*.lock", "*.pid", "*[-_.]cache", "*[-_.]tmp", "temp"}, path.Base(file))
	return isDisposable(file) || hasSuchAName || slices.ContainsFunc([]string{"/var/lock", "/var/lib/cni", "/nix/var/nix/temproots"}, isAround)
}

// prunesState reports whether an R rule removes only a part of the state of a service that changes too, as modules do with what
// an update has made obsolete.
func (c *Change) prunesState(file string) bool {
	for name, unit := range c.New.Units {
		if unit != c.Old.Units[name] && slices.ContainsFunc(stateFolders(unit), func(state string) bool { return isWithin(file, state) }) {
			return slices.Contains(c.New.tmpfilesPaths("R"), file)
		}
	}
	return false
}

// linksToPrivate reports whether a path is only systemd's link to the state of a DynamicUser.
func (s System) linksToPrivate(folder string) bool {
	for _, unit := range s.Units {
		if isOn(lastValue(unit, "DynamicUser")) && slices.Contains(stateFolders(unit), folder) {
			return true
		}
	}
	return false
}

// newLinks returns the paths and targets of the new rules that delete whatever is in the way of their link. A target in the store
// or in /run brings its own files.
func (c *Change) newLinks() map[string]string {
	targets, known, removed := map[string]string{}, c.Old.tmpfilesPaths("L"), c.New.tmpfilesPaths("R")
	for _, f := range table(unquoted.Replace(c.New.tmpfiles)) {
		link := path.Clean(f[1])
		replaces := f[0][0] == 'L' && (strings.Contains(f[0], "+") || slices.Contains(removed, link))
		if !replaces || len(f) < 7 || slices.Contains(known, link) || isTemporary(link) {
			continue
		}
		if target := f[6]; path.IsAbs(target) && !isWithin(target, "/nix") && !isTemporary(target) {
			targets[link+"/."] = path.Clean(target) // only a folder has that entry
		}
	}
	return targets
}

func wipesState(c *Change) (all []finding) {
	links := c.newLinks()
	for _, folder := range slices.Sorted(maps.Keys(links)) {
		if c.Host.hasFiles(folder) == yes && c.willHaveFiles(links[folder]) == no {
			all = append(all, foundAbout(path.Clean(folder), "a new tmpfiles rule would replace the files in "+path.Clean(folder)+" by a link to the empty "+links[folder], copyFirst)...)
		}
	}
	for _, folder := range c.wipedState() {
		if c.Host.hasFiles(folder) != yes {
			continue
		}
		text := "a new tmpfiles rule would delete the files in " + folder
		if c.New.keepsStateIn(folder) {
			text += ", where a service keeps its state"
		}
		all = append(all, foundAbout(folder, text, "Rules of type D and R delete files, and a rollback doesn't bring them back. Type d only creates the folder.")...)
	}
	return all
}

const sshFolder = "/etc/ssh"

func (s System) isOnTmpfs(file string) bool { return s.mounts().locate(file).kind == "tmpfs" }

// mayInstall reports whether anything but sshd names a file or its folder, and so may put it there at each boot.
func (s System) mayInstall(file string) bool {
	texts := []string{s.activation, s.tmpfiles}
	for name, unit := range s.Units {
		if !strings.HasPrefix(name, "sshd") {
			texts = append(texts, unit)
		}
	}
	return slices.ContainsFunc(strings.Fields(unquoted.Replace(strings.Join(texts, " "))), func(word string) bool {
		return strings.Contains(word, path.Base(file)) || path.Clean(word) == path.Dir(file)
	})
}

// volatileHostKeys returns the host keys that move to an /etc/ssh on a tmpfs, and that nothing puts back after a boot.
func (c *Change) volatileHostKeys() []string {
	before := c.hostKeyFiles(c.Old)
	return slices.DeleteFunc(c.hostKeyFiles(c.New), func(file string) bool {
		movesThere := !slices.Contains(before, file) && path.Dir(file) == sshFolder
		return !movesThere || !c.New.isOnTmpfs(file) || slices.Contains(c.New.sshFiles, path.Base(file)) || c.New.mayInstall(file)
	})
}

// listSSHFiles returns the names in a system's /etc/ssh. Reading them would miss the links that lead out of the store.
func listSSHFiles(ctx context.Context, at Place) (names []string, _ error) {
	folder, err := at.Store.Read(ctx, []string{at.Toplevel + sshFolder}, files.NoText)
	if err != nil {
		return nil, err
	}
	listings, err := at.Store.List(ctx, []files.Folder{{Path: folder[0].Real}})
	for _, entry := range slices.Concat(listings...) {
		names = append(names, path.Base(entry.Path))
	}
	return names, err
}

// hasWritableRoot reports whether / is a tmpfs that others than root can write to, as it is by default.
func (s System) hasWritableRoot() bool {
	root, mode := s.mounts()["/"], uint64(0o1777)
	for _, option := range root.options {
		if digits, ok := strings.CutPrefix(strings.TrimPrefix(option, "X-mount."), "mode="); ok {
			mode, _ = strconv.ParseUint(digits, 8, 32)
		}
	}
	return root.kind == "tmpfs" && mode&0o022 != 0 && !slices.Contains(s.tmpfilesPaths("dezZ"), "/")
}

// opensRoot follows safe_path in OpenSSH's misc.c, which checks the folders above a file up to / or to the user's home.
func opensRoot(c *Change) []finding {
	opens := c.New.hasWritableRoot() && !c.Old.hasWritableRoot() && !c.Host.Container
	isStrict := c.Host.overSSHD() && !c.sshdSettings(c.New).is("strictmodes", "no")
	if !opens || !isStrict {
		return nil
	}
	isOurs := func(line string) bool { return c.Host.Key == "" || fingerprint(line) == c.Host.Key }
	keys, complete := c.authorizedKeys(c.New, c.newKeyFiles())
	inHome, _ := c.authorizedKeys(c.New, slices.DeleteFunc(c.newKeyFiles(), func(pattern string) bool { return isWithin(pattern, "/etc") }))
	if !complete || !slices.ContainsFunc(keys, isOurs) || slices.ContainsFunc(inHome, isOurs) {
		return nil
	}
	return foundAtBoot("after the next boot, sshd would refuse your key, because / would be a tmpfs that other users can write to", "Add mode=755 to its options.")
}
