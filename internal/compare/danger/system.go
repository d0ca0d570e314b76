package danger

import (
	"context"
	"encoding/json"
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
	// Units has the text of every unit with its drop-ins, by name.
	Units map[string]string
	// Links has the unit that each alias and each entry such as multi-user.target.wants/sshd.service leads to, or [masked].
	Links map[string]string
	// InitrdFile is the path of the initrd. Initrd is nil unless the caller has read that.
	InitrdFile string
	Initrd     *Initrd

	kernel string
	// tmpfiles has all rules of systemd-tmpfiles, and activation the activation script with its manifest of secrets.
	tmpfiles, activation string
	// sshFiles are the names in its /etc/ssh, if a host key moves to a tmpfs.
	sshFiles []string
	// scripts has those of the services whose state moves.
	scripts map[string]string
	// shipsSource is set if the system itself fills /etc/nixos.
	shipsSource bool
	// hasSystemdInitrd is set if the system has the script that only such an initrd runs.
	hasSystemdInitrd bool
}

const masked = "/dev/null"

const (
	unitsFolder   = "etc/systemd/system/"
	networkFolder = "etc/systemd/network/"
	tmpfilesDir   = "etc/tmpfiles.d/"
	wrappersUnit  = "suid-sgid-wrappers.service"
	sshdConfig    = "etc/ssh/sshd_config"
	keysFolder    = "etc/ssh/authorized_keys.d/"
	sudoers       = "etc/sudoers"
	doasConf      = "etc/doas.conf"
	fstab         = "etc/fstab"
	crypttab      = "etc/crypttab"
	hostname      = "etc/hostname"
	udevRules     = "etc/udev/rules.d/99-local.rules"
	modprobeConf  = "etc/modprobe.d/nixos.conf"
	sysctlConf    = "etc/sysctl.d/60-nixos.conf"
	kernelParams  = "kernel-params"
	version       = "nixos-version"
	osRelease     = "etc/os-release"
	activate      = "activate"
	prepareRoot   = "prepare-root"
	bootspec      = "boot.json"
	etcFlake      = "etc/nixos/flake.nix"
	etcModule     = "etc/nixos/configuration.nix"
	// sopsManifest is the one that the activation script refers to, and secretKeys lists the keys that it decrypts secrets with.
	sopsManifest = "manifest.json"
	secretKeys   = "secret-keys"
	// accountsFile has the users and groups, which the activation script or userborn's unit refers to.
	accountsFile = "users-groups.json"
	// sudoProgram is there, without its text, if a system without sudoers has something else by the name of sudo.
	sudoProgram = "sw/bin/sudo"
)

var plainFiles = []string{sshdConfig, sudoers, doasConf, fstab, crypttab, hostname, udevRules, modprobeConf, sysctlConf, kernelParams, version, osRelease, activate, prepareRoot, bootspec, etcFlake, etcModule}

// wantedUnits are patterns for the units that go into [System.Files].
var wantedUnits = slices.Concat([]string{
	"sshd.service", "sshd.socket", "firewall.service", "nftables.service", "postgresql.service", "userborn.service", "mkswap-*.service",
	"dhcpcd.service", networkdUnit, "*-netdev.service", "*.mount", "persist-*.service", "nixos-upgrade.*", "firewalld.service",
	"sshd@.service", wrappersUnit,
}, vpnUnits(), routingDaemons, addressUnits, networkManagers)

var (
	// storeFile matches a file in the store. Its first group is the name of the store path.
	storeFile = regexp.MustCompile(`/[\w./-]*?/[0-9a-z]{32}-([\w+.=@-]+)(?:/[\w./@-]+)?`)
	// followed matches the names of the scripts and settings that belong to those units.
	followed = regexp.MustCompile(`^(?:firewall-start|nftables-rules|dhcpcd\.conf|users-groups\.json|userborn\.json|config-.*|(?:pre|post)Up\.sh|` +
		`unit-script-(?:(?:network|wireguard|wg-quick)-.*|.*-netdev|suid-sgid-wrappers|nixos-upgrade(?:-pre)?)-start)$`)
	storeHash = regexp.MustCompile(`/[0-9a-z]{32}-`)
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

func lastValue(text, key string) string {
	all := values(text, key)
	return wordAt(all, max(len(all)-1, 0))
}

// withoutHashes makes two texts equal if they differ only by a rebuild.
func withoutHashes(text string) string { return storeHash.ReplaceAllString(text, "/…-") }

func (s System) kernelParam(name string) (value string) {
	for _, word := range strings.Fields(s.Files[kernelParams]) {
		if key, text, _ := strings.Cut(word, "="); strings.ReplaceAll(key, "-", "_") == name {
			value = text
		}
	}
	return value
}

// Place is where a system can be read.
type Place struct {
	Store    files.Store
	Toplevel string
}

// Read reads two systems, with the keys of one user. What both have is read only from the new one's store, so the old one's usually
// gets two questions, or three if a unit has changed.
func Read(ctx context.Context, old, new Place, user string) (before, after System, err error) {
	r := &reader{Cache: files.NewCache(), unread: map[string]bool{}, user: user}
	if after, err = r.system(ctx, new); err != nil {
		return before, after, err
	}
	if before, err = r.system(ctx, old); err != nil {
		return before, after, err
	}
	for name := range r.unread { // no rule may take such a file for a missing one
		before.Files[name], after.Files[name] = "", ""
	}
	for _, s := range []*System{&before, &after} {
		s.condense()
	}
	if after.scripts, err = r.scripts(ctx, new.Store, after, stateMoves(before, after)); err != nil {
		return before, after, err
	}
	if c := (Change{Old: before, New: after}); len(c.volatileHostKeys()) > 0 {
		if after.sshFiles, err = listSSHFiles(ctx, new); err != nil {
			return before, after, err
		}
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

// condense replaces the files that change with every edit by the little that the rules need of them.
func (s *System) condense() {
	var spec struct {
		V1 struct{ Kernel, Initrd string } `json:"org.nixos.bootspec.v1"`
	}
	if json.Unmarshal([]byte(s.Files[bootspec]), &spec) == nil {
		s.kernel, s.InitrdFile = spec.V1.Kernel, spec.V1.Initrd
	}
	if keys := decryptionKeys(s.Files[activate], s.Files[sopsManifest]); len(keys) > 0 {
		s.Files[secretKeys] = strings.Join(keys, " ")
	}
	for _, name := range s.matching(tmpfilesDir, "*") {
		if path.Ext(name) == ".conf" {
			s.tmpfiles += s.Files[name]
		}
		delete(s.Files, name)
	}
	s.activation = s.Files[activate] + s.Files[sopsManifest]
	s.hasSystemdInitrd = s.has(prepareRoot)
	s.shipsSource = s.has(etcFlake) || s.has(etcModule)
	for _, name := range []string{activate, prepareRoot, bootspec, sopsManifest, etcFlake, etcModule} {
		delete(s.Files, name)
	}
}

// scripts reads those of some services.
func (r *reader) scripts(ctx context.Context, store files.Store, s System, moves []stateMove) (map[string]string, error) {
	var parts []part
	for _, move := range moves {
		text := s.Units[move.unit]
		for _, file := range storeFile.FindAllString(strings.Join(slices.Concat(values(text, "ExecStartPre"), values(text, "ExecStart")), " "), -1) {
			parts = append(parts, part{move.unit, file})
		}
	}
	err := r.Read(ctx, store, pathsOf(parts), files.MostBundle)
	texts := map[string]string{}
	for _, p := range parts {
		if text := r.Contents[p.path].Text; strings.HasPrefix(text, "#!") {
			texts[p.name] += text
		}
	}
	return texts, err
}

type reader struct {
	files.Cache
	// unread has the names of the files that are too large.
	unread map[string]bool
	user   string
}

// part is a path in the store whose text goes into one of [System.Files].
type part struct{ name, path string }

// mostSteps bounds the way from a unit to its settings.
const mostSteps = 4

func (r *reader) system(ctx context.Context, at Place) (System, error) {
	s := System{Files: map[string]string{}, Units: map[string]string{}, Links: map[string]string{}}
	var parts []part
	for _, name := range slices.Concat(plainFiles, []string{keysFolder + r.user, unitsFolder, networkFolder, tmpfilesDir}) {
		parts = append(parts, part{name, path.Join(at.Toplevel, name)})
	}
	for step := 0; len(parts) > 0 && step <= mostSteps; step++ {
		if err := r.Read(ctx, at.Store, pathsOf(parts), files.MostBundle); err != nil {
			return s, err
		}
		var next, folders []part
		for _, p := range parts {
			switch c := r.Contents[p.path]; {
			case c.Real == "":
			case c.Folder && step == 0:
				folders = append(folders, part{p.name, c.Real})
			case c.Folder:
			case !c.Whole:
				r.unread[p.name] = true
			default:
				unit, isUnit := strings.CutPrefix(p.name, unitsFolder)
				if isUnit && step == 1 {
					s.Units[unit] += c.Text + "\n"
				}
				if isUnit && !matchesAny(wantedUnits, unit) {
					continue
				}
				s.Files[p.name] += c.Text + "\n"
				next = append(next, references(p.name, c.Text)...)
			}
		}
		entries, err := r.list(ctx, at.Store, folders, s.Links)
		if err != nil {
			return s, err
		}
		parts = append(next, entries...)
	}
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
			isManifest := name == activate && m[1] == sopsManifest && strings.Contains(line, "sops-install-secrets")
			if isManifest {
				p.name = sopsManifest
			}
			isRuleset := strings.HasPrefix(strings.TrimSpace(line), `include "`) && m[1] != "nftables-deletions"
			if (followed.MatchString(m[1]) || isManifest || isRuleset) && p.name != activate && !slices.Contains(parts, p) {
				parts = append(parts, p)
			}
		}
	}
	return parts
}

func pathsOf(parts []part) (paths []string) {
	for _, p := range parts {
		paths = append(paths, p.path)
	}
	return paths
}

// list returns the files of some folders, and adds the links between units to links. A unit comes before its drop-ins.
func (r *reader) list(ctx context.Context, store files.Store, folders []part, links map[string]string) (parts []part, _ error) {
	if err := r.List(ctx, store, pathsOf(folders)); err != nil {
		return nil, err
	}
	for _, f := range folders {
		for _, e := range r.Listings[f.path] {
			name, _, isDropIn := strings.Cut(strings.TrimPrefix(e.Path, f.path+"/"), ".d/")
			switch {
			case e.Folder || (isDropIn && links[name] == masked):
			case e.Link == masked || strings.HasSuffix(path.Dir(e.Link), "-disabled"):
				if !isDropIn {
					links[name] = masked
				}
			case strings.Contains(name, "/"):
				links[name] = path.Base(name)
			case f.name == unitsFolder && !isDropIn && e.Link != "" && !strings.ContainsAny(e.Link, "/@"):
				links[name] = e.Link
			case path.IsAbs(e.Link):
				parts = append(parts, part{f.name + name, e.Link})
			default:
				parts = append(parts, part{f.name + name, e.Path})
			}
		}
	}
	return parts, nil
}
