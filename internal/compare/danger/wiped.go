package danger

import (
	"context"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has the rules about files that don't last: those that systemd-tmpfiles deletes, and those on a tmpfs.

// These are in [Host.Kinds].
const isLink, isFile, isEmpty = "link", "file", "empty"

// tmpfilesPaths returns the paths of the rules that have one of some types.
func (s System) tmpfilesPaths(types string) (all []string) {
	for _, rule := range s.Tmpfiles {
		if strings.Contains(types, rule.Type[:1]) {
			all = append(all, strings.TrimSuffix(rule.Path, "/*"))
		}
	}
	return all
}

// clears reports whether a rule deletes or overwrites what is there.
func clears(rule system.Rule) bool {
	return strings.Contains("DRrF", rule.Type[:1]) || (rule.Type[0] == 'f' && strings.Contains(rule.Type, "+"))
}

// wipes returns the new rules that delete or empty files, unless that looks intended.
func (c *Change) wipes() (all []system.Rule) {
	intended := c.New.tmpfilesPaths("CL")
	for _, rule := range c.New.Tmpfiles {
		if strings.Contains("fFw", rule.Type[:1]) && rule.Argument != "" {
			intended = append(intended, rule.Path)
		}
	}
	for _, rule := range slices.DeleteFunc(slices.Clone(c.Old.Tmpfiles), func(rule system.Rule) bool { return !clears(rule) }) {
		file := strings.TrimSuffix(rule.Path, "/*")
		intended = append(intended, file)
		for _, m := range c.moves() { // the rule may move with the data
			intended = append(intended, strings.Replace(file, m.From, m.To, 1))
		}
	}
	for _, rule := range c.New.Tmpfiles {
		if folder, isContent := strings.CutSuffix(rule.Path, "/*"); isContent && clears(rule) {
			rule.Type, rule.Path = "D", folder
		}
		if !clears(rule) || slices.Contains(intended, rule.Path) || isTemporary(rule.Path) {
			continue
		}
		wasOwned := slices.ContainsFunc(c.Old.owned(), func(folder string) bool { return isWithin(rule.Path, folder) })
		if isRetired := wasOwned && !c.New.needs(rule.Path); !isRetired {
			all = append(all, rule)
			intended = append(intended, rule.Path)
		}
	}
	return all
}

// isTemporary adds to [system.IsDisposable] the locks and caches, and what the rules of NixOS and its packages clear at each boot.
func isTemporary(file string) bool {
	isAround := func(root string) bool { return isWithin(file, root) }
	hasSuchAName := matchesAny([]string{"*[_.\\-]lock", "lock", "locks", "*.pid", "*[_.\\-]cache", "cache[_.\\-]*", "*[_.\\-]tmp", "temp"}, strings.ToLower(path.Base(file)))
	return system.IsDisposable(file) || hasSuchAName || slices.ContainsFunc([]string{"/var/lock", "/var/lib/cni", "/nix/var/nix/temproots"}, isAround)
}

// newLinks returns the paths and targets of the new rules that delete whatever is in the way of their link. A target in the store
// or in /run brings its own files.
func (c *Change) newLinks() map[string]string {
	targets, known, removed := map[string]string{}, c.Old.tmpfilesPaths("L"), c.New.tmpfilesPaths("R")
	for _, rule := range c.New.Tmpfiles {
		replaces := rule.Type[0] == 'L' && (strings.Contains(rule.Type, "+") || slices.Contains(removed, rule.Path))
		isLasting := path.IsAbs(rule.Argument) && !isWithin(rule.Argument, "/nix") && !isTemporary(rule.Argument)
		if replaces && isLasting && !slices.Contains(known, rule.Path) && !isTemporary(rule.Path) {
			targets[rule.Path] = path.Clean(rule.Argument)
		}
	}
	return targets
}

func wipesState(c *Change) (all []finding) {
	links := c.newLinks()
	for _, folder := range slices.Sorted(maps.Keys(links)) {
		target := links[folder]
		state := c.wholeArrival(folder, target)
		mayHaveNoData := state == unseen && !c.Old.keepsStateIn(folder)
		if state != complete && !mayHaveNoData && len(c.Host.Kinds[folder]) == 0 {
			all = append(all, c.loses("a new tmpfiles rule would replace the files in "+folder+" by a link to "+target+c.flaw(folder, target, state), Copy{folder, target}, state)...)
		}
	}
	for _, rule := range c.wipes() {
		is := lists.Set(c.Host.Kinds[rule.Path])
		onlyUnlinks, needsFile := is[isLink] && rule.Type[0] != 'D', !strings.Contains("DR", rule.Type[:1])
		has := c.Host.hasFiles(rule.Path)
		mayHaveData := has == yes || (has == maybe && c.Old.keepsStateIn(rule.Path))
		deletesNothing := onlyUnlinks || is[isEmpty] || (needsFile && !is[isFile])
		if !mayHaveData || deletesNothing {
			continue
		}
		text := "a new tmpfiles rule would delete the files in " + rule.Path
		advice := "Rules of type D and R delete files, and a rollback doesn't bring them back. Type d only creates the folder."
		if is[isFile] {
			text = "a new tmpfiles rule would delete the content of " + rule.Path
			advice = "Rules of type r, R, f+ and F delete or empty a file, and a rollback doesn't bring it back. Type f only creates it."
		}
		if c.New.keepsStateIn(rule.Path) {
			text += ", where a service keeps its state"
		}
		all = append(all, foundAbout(rule.Path, text, advice)...)
	}
	return all
}

const sshFolder = "/etc/ssh"

func (s System) isOnTmpfs(file string) bool { return s.Mounts.Locate(file).Kind == "tmpfs" }

// instructions returns the texts that may act on files: the activation, the tmpfiles rules, and the units that don't match a pattern.
func (s System) instructions(except string) []string {
	texts := []string{s.activation}
	for _, rule := range s.Tmpfiles {
		texts = append(texts, rule.Type+" "+rule.Path+" "+rule.Argument)
	}
	for name := range s.Units {
		if !matchesAny([]string{except}, name) {
			texts = append(texts, s.Units.Text(name))
		}
	}
	return texts
}

// mayInstall reports whether anything but sshd names a file or its folder, and so may put it there at each boot.
func (s System) mayInstall(file string) bool {
	return slices.ContainsFunc(strings.Fields(unquoted.Replace(strings.Join(s.instructions("sshd*"), " "))), func(word string) bool {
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
func listSSHFiles(ctx context.Context, at *system.System) ([]string, error) {
	folder, err := at.Store.Read(ctx, []string{at.Toplevel + sshFolder}, files.NoText)
	if err != nil {
		return nil, err
	}
	listings, err := at.Store.List(ctx, []files.Folder{{Path: folder[0].Real}})
	return lists.Map(slices.Concat(listings...), func(e files.Entry) string { return path.Base(e.Path) }), err
}

// hasWritableRoot reports whether / is a tmpfs that others than root can write to, as it is by default.
func (s System) hasWritableRoot() bool {
	root, mode := s.Mounts["/"], uint64(0o1777)
	for _, option := range root.Options {
		if digits, ok := strings.CutPrefix(strings.TrimPrefix(option, "X-mount."), "mode="); ok {
			mode, _ = strconv.ParseUint(digits, 8, 32)
		}
	}
	return root.Kind == "tmpfs" && mode&0o022 != 0 && !slices.Contains(s.tmpfilesPaths("dezZ"), "/")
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
