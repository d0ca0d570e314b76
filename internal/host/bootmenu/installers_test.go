package bootmenu

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// The expectations follow nixpkgs' installers, which tests/installers can run.
func TestMenuEntries(t *testing.T) {
	specialised := func(l *Layout) { l.editSystem(4, func(s *System) { s.Specialisations = []string{name(5)} }) }
	profiles := func(l *Layout) {
		l.Generations = append(l.Generations, Generation{"system-profiles/a", 7, name(1)}, Generation{"system-profiles/b-c", 8, name(2)})
	}
	for _, tt := range []struct {
		name  string
		limit int
		edit  func(*Layout)
		// Each entry is GENERATION:SYSTEM.
		systemdBoot, grub, extlinux string
	}{
		{"a limit of 0", 0, func(*Layout) {}, "1:1 2:2 3:3 4:4", "0:4", "0:4"},
		{"a limit of 2", 2, func(*Layout) {}, "3:3 4:4", "0:4 3:3 4:4", "0:4 3:3 4:4"},
		{"a broken generation counts", 2, func(l *Layout) { l.Generations[2].System = "" }, "4:4", "0:4 4:4", "0:4 4:4"},
		{"a specialisation", 1, specialised, "4:4 4:5", "0:4 0:5 4:4 4:5", "0:4 4:4 4:5"},
		{"other profiles", 1, profiles, "4:4 7:1 8:2", "0:4 4:4 7:1", "0:4 4:4"},
		{"a number used again", 2, func(l *Layout) { l.Generations[2].System = name(1) }, "3:1 4:4", "0:4 3:1 4:4", "0:4 3:1 4:4"},
		{"a system with a new number", 1, func(l *Layout) { l.Generations[3].Number = 6 }, "6:4", "0:4 6:4", "0:4 6:4"},
	} {
		for kind, want := range map[Kind]string{SystemdBoot: tt.systemdBoot, GRUB: tt.grub, Extlinux: tt.extlinux} {
			l := installed(kind, tt.limit, 99)
			tt.edit(&l)
			var got []string
			for _, e := range l.Predict(own(4)).After.Partitions[0].Entries {
				got = append(got, fmt.Sprint(e.Generation, ":", strings.TrimPrefix(e.System, "/nix/store/system-")))
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s with %s: expected %s, got %s", tt.name, kind, want, got)
			}
		}
	}
}

func TestWhatSystemdBootStarts(t *testing.T) {
	l := installed(SystemdBoot, 2, 99)
	l.editSystem(4, func(s *System) { s.Specialisations = []string{name(5)} })
	for asked, want := range map[int]int{2: 4, 3: 3, 4: 4, 5: 5} {
		if got := l.Predict(own(asked)).Boots; got != name(want) {
			t.Errorf("asked for %d: expected %d, got %s", asked, want, got)
		}
	}
}

func TestMissingSecrets(t *testing.T) {
	for _, tt := range []struct {
		name      string
		system    int
		mayAppear bool
		fails     []Kind
	}{
		{"of the default", 4, false, []Kind{SystemdBoot, GRUB}},
		{"that the activation may create", 4, true, nil},
		{"of an older generation", 3, false, nil},
		{"of an older specialisation", 5, false, []Kind{GRUB}},
	} {
		for kind := range kernelFolders {
			l, r := installed(kind, 2, 99), own(4)
			l.editSystem(3, func(s *System) { s.Specialisations = []string{name(5)} })
			l.editSystem(tt.system, func(s *System) { s.Secrets, s.MissingSecret = "/nix/store/append", "/key" })
			r.SecretsMayAppear = tt.mayAppear
			if got := l.Predict(r).Problem(); strings.Contains(got, "/key") != slices.Contains(tt.fails, kind) {
				t.Errorf("a secret %s with %s: got %q", tt.name, kind, got)
			}
		}
	}
}

func TestNamesOfCopies(t *testing.T) {
	for _, tt := range []struct {
		kind         Kind
		source, want string
	}{
		{SystemdBoot, "a-linux/boot/Image", "EFI/nixos/a-linux-Image.efi"},
		{SystemdBoot, "a-initrd", "EFI/nixos/a-initrd.efi"},
		{GRUB, "a-linux/boot/Image", "kernels/a-linux-boot-Image"},
		{Extlinux, "a-linux/Image", "nixos/a-linux-Image"},
	} {
		if got := (Installer{Kind: tt.kind}).nameOf("/nix/store/" + tt.source); got != tt.want {
			t.Errorf("expected %s, got %s", tt.want, got)
		}
	}
}

func TestFilesAndRoomOfARun(t *testing.T) {
	secrets := func(n int, missing string) func(*Layout) {
		return func(l *Layout) {
			l.editSystem(n, func(s *System) { s.Secrets, s.MissingSecret = "/nix/store/append", missing })
		}
	}
	besideStore := func(l *Layout) { l.Partitions[0].WithStore, l.Partitions[0].Files = true, nil }
	for _, tt := range []struct {
		name            string
		kind            Kind
		edit            func(*Layout)
		writes, deletes int
		blocks          int64
	}{
		{"GRUB keeps secrets in a file of their own", GRUB, secrets(4, ""), 1, 0, 2},
		{"but not those that are missing", GRUB, secrets(3, "/key"), 0, 0, 1},
		{"extlinux has no secrets", Extlinux, secrets(4, ""), 0, 0, 1},
		{"two generations share an initrd with secrets", SystemdBoot, func(l *Layout) {
			secrets(4, "")(l)
			l.Generations[2].System = name(4)
			l.Partitions[0].Files = nil
		}, 2, 0, 12},
		{"GRUB reads kernels from the store", GRUB, besideStore, 0, 0, 0},
		{"extlinux always copies them", Extlinux, besideStore, 3, 0, 0},
		{"GRUB with copyKernels", GRUB, func(l *Layout) {
			l.Partitions[0].WithStore, l.Partitions[0].Files = true, map[string]int64{"kernels/old": 1}
		}, 3, 1, 0},
		{"half a kernel from a failed run", Extlinux, func(l *Layout) { l.Partitions[0].Files["nixos/a.tmp.123"] = 1 }, 0, 1, 0},
		{"a duplicate entry makes room", SystemdBoot, func(l *Layout) {
			l.Partitions[0].Entries = append(l.Partitions[0].Entries, l.Partitions[0].Entries[0])
		}, 0, 0, 0},
		{"XBOOTLDR gets kernels, but no loader.conf", SystemdBoot, func(l *Layout) {
			l.Installers[name(4)] = Installer{Kind: SystemdBoot, Folders: []string{"/boot"}, ESP: "/efi", Limit: 3, HasLimit: true}
			l.Partitions = append(l.Partitions, Partition{Folder: "/efi", Block: block, Free: block})
		}, 1, 0, 11},
		{"a partition of a former loader", GRUB, func(l *Layout) {
			l.Partitions = slices.Insert(l.Partitions, 0, Partition{Folder: "/old", Block: block})
		}, 0, 0, 1},
	} {
		l := installed(tt.kind, 2, 0)
		tt.edit(&l)
		f := l.Predict(own(4))
		if room, _ := f.Tightest(); len(f.Writes) != tt.writes || len(f.Deletes) != tt.deletes || room.Needs != tt.blocks*block {
			t.Errorf("%s: writes %q, deletes %q, and needs %d blocks", tt.name, f.Writes, f.Deletes, room.Needs/block)
		}
	}
}

// The run is that of another system's installer, with its own loader and limit.
func TestANewLoaderLeavesTheOldOnesFiles(t *testing.T) {
	l := installed(GRUB, 2, 99)
	l.Installers[name(5)] = installed(SystemdBoot, 1, 0).Installers[name(5)]
	f := l.Predict(Run{InstallerOf: name(5), Default: name(4)})
	if len(f.Deletes) > 0 || len(f.Writes) != 2 || !f.After.Lists(name(3)) {
		t.Errorf("deletes %q, writes %q, and lists %v", f.Deletes, f.Writes, f.After.Partitions[0].Entries)
	}
}
