package danger

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

// memoryStore has files by their paths. A text that begins with "->" is a link. Package storefiles tests [Pair] with real files.
type memoryStore struct {
	texts map[string]string
	// failsAt is the number of the call that fails.
	calls, failsAt int
	listsNothing   bool
}

const tooLarge = "(too large)"

var errStore = errors.New("the connection was lost")

var storeRoot = regexp.MustCompile(`/nix/store/\w{32}-[\w.-]+`)

func (s *memoryStore) References(_ context.Context, toplevels []string) (map[string][]string, error) {
	all := map[string][]string{}
	for _, toplevel := range toplevels {
		all[toplevel] = nil
		for _, text := range s.texts {
			for _, root := range storeRoot.FindAllString(text, -1) {
				all[toplevel], all[root] = append(all[toplevel], root), nil
			}
		}
	}
	return all, nil
}

func (s *memoryStore) Read(_ context.Context, paths []string, _ int64) (all []files.Content, _ error) {
	s.calls++
	if s.calls == s.failsAt {
		return nil, errStore
	}
	for _, file := range paths {
		if target, isLink := strings.CutPrefix(s.texts[file], "->"); isLink {
			file = target
		}
		var c files.Content
		if text, exists := s.texts[file]; exists {
			c = files.Content{Real: file, Whole: text != tooLarge, Text: strings.TrimPrefix(text, tooLarge)}
		} else if s.below(file) != nil {
			c = files.Content{Real: file, Folder: true}
		}
		all = append(all, c)
	}
	return all, nil
}

func (s *memoryStore) List(_ context.Context, folders []files.Folder) ([]files.Listing, error) {
	s.calls++
	if s.calls == s.failsAt {
		return nil, errStore
	}
	all := make([]files.Listing, len(folders))
	for i, f := range folders {
		if !s.listsNothing {
			all[i] = append(s.below(f.Path), files.Entry{Path: f.Path, Folder: true})
		}
	}
	return all, nil
}

// below lists in reverse order, because a store promises none.
func (s *memoryStore) below(folder string) (all files.Listing) {
	for _, file := range slices.Backward(slices.Sorted(maps.Keys(s.texts))) {
		if strings.HasPrefix(file, folder+"/") {
			_, link, _ := strings.Cut(s.texts[file], "->")
			all = append(all, files.Entry{Path: file, Link: link})
		}
	}
	return all
}

// tree has the files of a system. Relative paths are below its toplevel.
type tree map[string]string

func storeWith(old, new tree) *memoryStore {
	s := &memoryStore{texts: map[string]string{}}
	for toplevel, texts := range map[string]tree{"/old/": old, "/new/": new} {
		for file, text := range texts {
			if !path.IsAbs(file) {
				file = toplevel + file
			}
			s.texts[file] = text
		}
	}
	return s
}

func (s *memoryStore) readBoth(t *testing.T) (before, after System, err error) {
	return readFrom(t, s, s)
}

func readFrom(t *testing.T, old, new system.Store) (before, after System, err error) {
	r := system.NewReader(Wanted("ann"))
	if err := cmp.Or(r.Read(t.Context(), new, "/new"), r.Read(t.Context(), old, "/old")); err != nil {
		return before, after, err
	}
	return Pair(t.Context(), r.Systems["/old"], r.Systems["/new"])
}

func TestReadFiles(t *testing.T) {
	script, rules, other := inStore("a", "firewall-start"), inStore("a", "nftables-rules"), inStore("a", "other")
	users, manifest, deletions := inStore("a", "users-groups.json"), inStore("a", "manifest.json"), inStore("a", "nftables-deletions")
	store := tree{script: "script", rules: `include "` + other + `"`, other: "other", deletions: "deletions", users: "users", manifest: `{"ageKeyFile":"/key"}`}
	for _, tt := range []struct {
		name           string
		old, new, want tree
	}{
		{"only our user's keys", nil, tree{keysFolder + "ann": "a", keysFolder + "bob": "b"}, tree{keysFolder + "ann": "a"}},
		{"a unit with its script, once", nil, tree{firewall: "[Service]\n" + script + " " + script}, tree{firewall: "[Service]\n" + script + " " + script + "\nscript"}},
		{"a script in the environment", nil, tree{firewall: "Environment=A=" + script}, tree{firewall: "Environment=A=" + script}},
		{"another program", nil, tree{firewall: other}, tree{firewall: other}},
		{"a script named outside of units", nil, tree{sudoers: script, activate: script}, tree{sudoers: script}},
		{"a folder named like settings", nil, tree{tunnel: inStore("a", "config-wg0"), inStore("a", "config-wg0/a"): "a"}, tree{tunnel: inStore("a", "config-wg0")}},
		{"an included ruleset", nil, tree{nftables: rules}, tree{nftables: rules + "\n" + store[rules] + "\nother"}},
		{"NixOS's deletions", nil, tree{nftables: `include "` + deletions + `"`}, tree{nftables: `include "` + deletions + `"`}},
		{"an application", nil, tree{unitsFolder + "app.service": script, firewall: "a"}, tree{firewall: "a"}},
		{"a file of networkd", nil, tree{networkFolder + "a.network": "->" + other}, tree{networkFolder + "a.network": "other"}},
		{"a VPN", nil, tree{tailscaled: "a"}, tree{tailscaled: "a"}},
		{"users", nil, tree{activate: "perl " + users}, tree{accountsFile: "users"}},
		{"sops-nix", nil, tree{activate: other + "/bin/sops-install-secrets " + other + " " + manifest}, tree{secretKeys: "/key"}},
		{"another program's manifest", nil, tree{activate: "install " + manifest}, nil},
		{"sops-nix in a unit", nil, tree{firewall: "sops-install-secrets " + manifest}, tree{firewall: "sops-install-secrets " + manifest}},
		{"a new file that is too large", tree{fstab: "a"}, tree{fstab: tooLarge}, tree{fstab: ""}},
		{"an old file that is too large", tree{fstab: tooLarge}, tree{fstab: "a"}, tree{fstab: ""}},
		{"sudo removed", tree{sudoers: "a"}, nil, nil},
		{"sudo replaced by a shim", tree{sudoers: "a"}, tree{sudoProgram: "shim"}, tree{sudoProgram: ""}},
		{"sudo stays", tree{sudoers: "a"}, tree{sudoers: "b", sudoProgram: "sudo"}, tree{sudoers: "b"}},
		{"the shim stays", tree{sudoProgram: "shim"}, tree{sudoProgram: "shim"}, nil},
	} {
		s := storeWith(tt.old, tt.new)
		maps.Copy(s.texts, store)
		_, after, err := s.readBoth(t)
		if err != nil || !maps.EqualFunc(after.Files, tt.want, func(got, want string) bool {
			return strings.Join(strings.Fields(got), " ") == strings.Join(strings.Fields(want), " ")
		}) {
			t.Errorf("%s: expected %q, got %q, %v", tt.name, tt.want, after.Files, err)
		}
	}
}

func TestReadUnits(t *testing.T) {
	script := inStore("a", "firewall-start")
	_, got, err := storeWith(nil, tree{
		unitsFolder + "a.service":                "->/units/a.service",
		unitsFolder + "a.service.d/1.conf":       "first",
		unitsFolder + "a.service.d/2.conf":       "->/dev/null",
		unitsFolder + "a.service.d/3.conf":       "third",
		unitsFolder + "alias.service":            "->a.service",
		unitsFolder + "b.target.wants/a.service": "->../a.service",
		unitsFolder + "masked.service":           "->/dev/null",
		unitsFolder + "masked.service.d/1.conf":  "unused",
		unitsFolder + "off.service":              "->/unit-off.service-disabled/off.service",
		networkFolder + "a.network":              "no unit",
		"/units/a.service":                       "unit",
		firewall:                                 script,
		script:                                   script, // a script that names itself must not keep us reading
	}).readBoth(t)
	want := units.Folder{
		"a.service":        {File: units.File{Text: "unit"}, DropIns: "first\nthird\n"},
		"alias.service":    {File: units.File{Alias: "a.service"}},
		"b.target":         {NoFile: true, Wants: "a.service "},
		"masked.service":   {File: units.File{Masked: true}, DropIns: "unused\n"},
		"off.service":      {File: units.File{Masked: true}},
		"firewall.service": {File: units.File{Text: script}},
	}
	if err != nil || !maps.Equal(got.Units, want) || len(got.Services) != 2 {
		t.Errorf("got the units %v and the services %v, %v", got.Units, got.Services, err)
	}
}

func TestReadCondensesWhatChangesWithEveryEdit(t *testing.T) {
	for _, source := range []string{etcFlake, etcModule} {
		before, got, err := storeWith(tree{activate: "old"}, tree{
			activate: "new", source: "{}", "etc/tmpfiles.d/a.conf": "d /a", "etc/tmpfiles.d/README": "Read this",
			bootspec: `{"org.nixos.bootspec.v1":{"kernel":"/kernel","initrd":"/initrd"}}`,
		}).readBoth(t)
		if err != nil || len(before.Files)+len(got.Files) > 0 {
			t.Errorf("expected no files, got %q and %q, %v", before.Files, got.Files, err)
		}
		kept := []string{got.kernel, got.InitrdFile, fmt.Sprint(got.Tmpfiles), got.activation}
		if !slices.Equal(kept, []string{"/kernel", "/initrd", "[{d /a  }]", "new\n"}) || !got.shipsSource || before.shipsSource {
			t.Errorf("with %s: %+v", source, got)
		}
	}
}

// Each call to the old system's store is a round trip to the host.
func TestReadAsksTheHostOnlyForWhatDiffers(t *testing.T) {
	system := tree{"etc/systemd/system": "->/units", "/units/firewall.service": "a"}
	host, deployer := storeWith(system, nil), storeWith(nil, system)
	before, _, err := readFrom(t, host, deployer)
	if err != nil || !before.has(firewall) || host.calls != 1 {
		t.Errorf("got %q after %d calls, %v", before.Files, host.calls, err)
	}
}

// A system that was read in part would seem to have lost its files.
func TestReadFailsWithItsStore(t *testing.T) {
	script, program := inStore("a", "migrate"), inStore("a", "db")
	s := storeWith(tree{sudoers: "a", unitsFolder + "a.service": "StateDirectory=a"}, tree{
		unitsFolder + "a.service": "StateDirectory=b\nExecStartPre=" + script + "\nExecStart=" + program, script: "#!/bin/sh", program: "ELF",
		fstab: "tmpfs / tmpfs", sshdConfig: "HostKey /etc/ssh/key", "etc/ssh/key": "->/persist/key", sudoProgram: "shim",
	})
	_, after, err := s.readBoth(t)
	if err != nil || !slices.Contains(after.sshFiles, "key") || !after.has(sudoProgram) {
		t.Fatalf("without a failure: %+v, %v", after, err)
	}
	for call := 1; call <= s.calls; call++ {
		failing := memoryStore{texts: s.texts, failsAt: call}
		if _, _, err := failing.readBoth(t); !errors.Is(err, errStore) {
			t.Errorf("call %d failed, but got %v", call, err)
		}
	}
	s.listsNothing = true
	if _, _, err := s.readBoth(t); err == nil || !strings.Contains(err.Error(), "could not list /new/etc/") {
		t.Errorf("expected an error about the unlisted folder, got %v", err)
	}
}
