package system

import (
	"context"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Store is a Nix store that has a system.
type Store interface {
	files.Store
	// References has each path of some closures, with the paths that it refers to.
	References(ctx context.Context, toplevels []string) (map[string][]string, error)
}

// Wanted says what goes into [System.Files].
type Wanted struct {
	// Files are paths below the toplevel. Those of folders end with a slash.
	Files []string
	// Units are patterns. The text of such a unit is followed by those of its scripts.
	Units []string
}

// These are names in [System.Files].
const (
	UnitsFolder = "etc/systemd/system/"
	Fstab       = "etc/fstab"
	Activate    = "activate"
	// Crypttab and ZramGenerator are the settings of systemd's generators.
	Crypttab      = "etc/crypttab"
	ZramGenerator = "etc/systemd/zram-generator.conf"
	// AccountsFile has the users and groups, which the activation script or userborn's unit refers to.
	AccountsFile = "users-groups.json"
	// SopsManifest is the one that the activation script refers to.
	SopsManifest = "manifest.json"
)

const userUnitsFolder, quadletFolder, tmpfilesFolder = "etc/systemd/user/", "etc/containers/systemd/", "etc/tmpfiles.d/"

// Reader reads each system once, and each file that several of them share.
type Reader struct {
	// Systems has those that were read, by toplevel.
	Systems map[string]*System
	wanted  Wanted
	cache   files.Cache
}

// NewReader returns one that has read nothing yet.
func NewReader(wanted Wanted) *Reader {
	wanted.Files = lists.Union(wanted.Files, []string{UnitsFolder, userUnitsFolder, quadletFolder, tmpfilesFolder, Fstab, Crypttab, ZramGenerator, Activate, VersionFile, OSRelease})
	wanted.Units = append([]string{"userborn.service"}, wanted.Units...)
	return &Reader{Systems: map[string]*System{}, wanted: wanted, cache: files.NewCache()}
}

// Read adds some systems. It asks about them and their containers at once, so more of them take no more exchanges.
func (r *Reader) Read(ctx context.Context, store Store, toplevels ...string) error {
	toplevels = slices.DeleteFunc(lists.Union(toplevels), func(toplevel string) bool { return r.Systems[toplevel] != nil })
	if len(toplevels) == 0 {
		return nil
	}
	references, err := store.References(ctx, toplevels)
	if err != nil {
		return err
	}
	b := batch{r, store, map[string]*System{}}
	for p := range references {
		if isSystem(p) || slices.Contains(toplevels, p) {
			b.systems[p] = &System{Toplevel: p, Store: store, Services: map[string]*Service{}, Files: map[string]string{}, references: references}
		}
	}
	if err := b.readFiles(ctx); err != nil {
		return err
	}
	searches := lists.Map(toplevels, func(toplevel string) *inputSearch { return newInputSearch(b.systems[toplevel]) })
	if err := b.readScripts(ctx, searches); err != nil {
		return err
	}
	for _, search := range searches {
		search.system.Inputs = search.inputs()
		search.system.Named = search.outsideStore()
	}
	for _, toplevel := range toplevels {
		s := *b.systems[toplevel] // it may also be the guest of another one
		s.addServices(b.systems, b.systems[toplevel], nil)
		r.Systems[toplevel] = &s
	}
	return nil
}

// batch has the systems of one call of [Reader.Read], with those inside them.
type batch struct {
	*Reader
	store   Store
	systems map[string]*System
}

// part is a file in the store, with the name that it has in a system.
type part struct {
	system *System
	name   string
	files.Entry
}

// read asks for parts and for other files. It asks again for the parts that exceed the usual limit, which spares us large programs.
func (b batch) read(ctx context.Context, parts []part, others ...string) error {
	others = append(others, lists.Map(parts, func(p part) string { return p.Path })...)
	if err := b.cache.Read(ctx, b.store, others, files.MostText); err != nil {
		return err
	}
	var large []string
	for _, p := range parts {
		if c := b.cache.Contents[p.Path]; c.Real != "" && !c.Folder && !c.Whole && c.Size <= files.MostBundle {
			large = append(large, p.Path)
			delete(b.cache.Contents, p.Path)
		}
	}
	return b.cache.Read(ctx, b.store, large, files.MostBundle)
}

// readFiles reads the wanted files and all that is in the wanted folders.
func (b batch) readFiles(ctx context.Context) error {
	var tops, entries []part
	for _, s := range b.systems {
		for _, name := range b.wanted.Files {
			tops = append(tops, part{s, name, files.Entry{Path: path.Join(s.Toplevel, name)}})
		}
	}
	if err := b.read(ctx, tops); err != nil {
		return err
	}
	var folders []string
	for _, p := range tops {
		if c := b.cache.Contents[p.Path]; c.Folder {
			folders = append(folders, c.Real)
		}
	}
	if err := b.cache.List(ctx, b.store, folders); err != nil {
		return err
	}
	for _, p := range tops {
		folder := b.cache.Contents[p.Path].Real
		for _, e := range b.cache.Listings[folder] {
			name := p.name + strings.TrimPrefix(e.Path, folder+"/")
			if path.IsAbs(e.Link) {
				e.Path = e.Link
			}
			entries = append(entries, part{p.system, name, e})
		}
	}
	if err := b.read(ctx, slices.DeleteFunc(slices.Clone(entries), func(p part) bool { return p.Folder || p.isMasked() || files.IsDependencyLink(p.name) })); err != nil {
		return err
	}
	for _, s := range b.systems {
		b.parse(s, slices.DeleteFunc(slices.Concat(tops, entries), func(p part) bool { return p.system != s || p.Folder }))
	}
	return nil
}

// isMasked also recognises the store path unit-NAME-disabled, which has a link to /dev/null (nixos/lib/systemd-lib.nix).
func (p part) isMasked() bool {
	return p.Link == "/dev/null" || strings.HasSuffix(path.Dir(p.Link), "-disabled")
}

func (b batch) parse(s *System, parts []part) {
	folders := map[string]map[string]units.File{UnitsFolder: {}, userUnitsFolder: {}, quadletFolder: {}}
	for _, p := range parts {
		c := b.cache.Contents[p.Path]
		folder := strings.Join(append(strings.Split(p.name, "/"), "", "")[:3], "/") + "/"
		name := strings.TrimPrefix(p.name, folder)
		isAlias := p.Link != "" && !strings.Contains(p.Link+name, "/")
		switch {
		case c.Folder:
		case folders[folder] != nil && isAlias:
			folders[folder][name] = units.File{Alias: p.Link}
		case folders[folder] != nil && (c.Real != "" || p.isMasked() || files.IsDependencyLink(p.name)):
			folders[folder][name] = units.File{Text: c.Text, Masked: p.isMasked(), Unread: c.Real != "" && !c.Whole}
			if folders[folder][name].Unread {
				s.Unread = append(s.Unread, folder+strings.TrimSuffix(strings.Split(name, "/")[0], ".d"))
			}
		case !strings.HasPrefix(p.name, tmpfilesFolder):
			s.addText(p.name, c)
		case path.Ext(p.name) == ".conf":
			s.Tmpfiles = append(s.Tmpfiles, parseTmpfiles(c.Text)...)
		}
	}
	s.Units, s.UserUnits = units.NewFolder(folders[UnitsFolder]), units.NewFolder(folders[userUnitsFolder])
	s.Quadlets = units.NewFolder(folders[quadletFolder])
	s.Mounts = parseMounts(s.Files[Fstab], s.Units)
	s.own = slices.Concat(s.servicesIn(s.Units, false), s.servicesIn(s.UserUnits, true), s.servicesIn(s.Quadlets, false))
	for name := range s.Units {
		if text := s.Units.Text(name); text != "" && MatchesAny(b.wanted.Units, name) {
			s.Files[UnitsFolder+name] = text
		}
	}
}

func (s *System) addText(name string, c files.Content) {
	if c.Whole {
		s.Files[name] += c.Text + "\n"
	} else if c.Real != "" && !c.Folder {
		s.Unread = append(s.Unread, name)
	}
}

// MatchesAny reports whether a name matches one of some patterns.
func MatchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, name)
		return matches
	})
}

// mostScripts bounds a chain of scripts that call each other. The references of the store still show what lies beyond.
const mostScripts = 4

// readScripts follows services and wanted units to their scripts and settings, with one exchange for each level. The searches
// for inputs share these exchanges.
func (b batch) readScripts(ctx context.Context, searches []*inputSearch) error {
	var mentions []mention
	var parts []part
	for _, s := range b.systems {
		for _, service := range s.own {
			mentions = append(mentions, service.mentions()...)
		}
		for _, name := range slices.Sorted(maps.Keys(s.Files)) {
			parts = append(parts, s.helpers(name, s.Files[name])...)
		}
	}
	seen := map[mention]bool{}
	for range mostScripts {
		paths := lists.Map(mentions, func(m mention) string { return m.file })
		large := slices.Clone(parts)
		for _, search := range searches {
			settings, others := search.wanted()
			large, paths = append(large, settings...), append(paths, others...)
		}
		if err := b.read(ctx, large, paths...); err != nil {
			return err
		}
		for _, search := range searches {
			search.advance(b.cache.Contents)
		}
		var nextMentions []mention
		for _, m := range mentions {
			if !seen[m] {
				nextMentions = append(nextMentions, m.follow(b.cache.Contents[m.file])...)
			}
			seen[m] = true
		}
		var nextParts []part
		for _, p := range parts {
			p.system.addText(p.name, b.cache.Contents[p.Path])
			nextParts = append(nextParts, p.system.helpers(p.name, b.cache.Contents[p.Path].Text)...)
		}
		mentions, parts = nextMentions, nextParts
	}
	for _, s := range b.systems {
		s.Homes = parseHomes(s.Files[AccountsFile])
	}
	return nil
}

var (
	// StoreHash matches the hash of a store path.
	StoreHash = regexp.MustCompile(`/[0-9a-z]{32}-`)
	// storeFile matches a file in the store. Its first group is the name of the store path.
	storeFile = regexp.MustCompile(`/[\w./-]*?/[0-9a-z]{32}-([\w+.=@-]+)(?:/[\w./@-]+)?`)
	// helper matches the names of the scripts and settings that belong to the units of the network and the login.
	helper = regexp.MustCompile(`^(?:firewall-start|nftables-rules|dhcpcd\.conf|users-groups\.json|userborn\.json|config-.*|(?:pre|post)Up\.sh|` +
		`unit-script-(?:(?:network|wireguard|wg-quick)-.*|.*-netdev|suid-sgid-wrappers|nixos-upgrade(?:-pre)?)-start)$`)
)

// helpers returns the files that belong to a text in [System.Files].
func (s *System) helpers(name, text string) (parts []part) {
	if name != Activate && !strings.HasPrefix(name, UnitsFolder) {
		return nil
	}
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "Environment=") || !strings.Contains(line, "-") {
			continue
		}
		for _, m := range storeFile.FindAllStringSubmatch(line, -1) {
			p := part{s, name, files.Entry{Path: m[0]}}
			if path.Ext(m[1]) == ".json" {
				p.name = AccountsFile
			}
			isManifest := name == Activate && m[1] == SopsManifest && strings.Contains(line, "sops-install-secrets")
			if isManifest {
				p.name = SopsManifest
			}
			isRuleset := strings.HasPrefix(strings.TrimSpace(line), `include "`) && m[1] != "nftables-deletions"
			if (helper.MatchString(m[1]) || isManifest || isRuleset) && p.name != Activate && !slices.Contains(parts, p) {
				parts = append(parts, p)
			}
		}
	}
	return parts
}
