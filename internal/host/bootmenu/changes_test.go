package bootmenu

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestSetDefault(t *testing.T) {
	secrets := func(n int, missing string) func(*Layout) {
		return func(l *Layout) {
			s := l.Systems[name(n)]
			s.Secrets, s.MissingSecret = "/nix/store/append", missing
			l.Systems[name(n)] = s
			*l = l.Predict(own(4)).After
		}
	}
	installer := func(change func(*Installer)) func(*Layout) {
		return func(l *Layout) {
			i := l.Installers[name(5)]
			change(&i)
			l.Installers[name(5)] = i
			l.Partitions = append(l.Partitions, Partition{Folder: "/other", Block: block, Free: block})
		}
	}
	for _, tt := range []struct {
		name   string
		layout Layout
		change func(*Layout)
		system int
		needs  int64
		renews bool
		says   string
	}{
		{"just fits", installed(SystemdBoot, 0, 12), nil, 5, 12, false, ""},
		{"a block short", installed(SystemdBoot, 0, 11), nil, 5, 12, false, "kernel and initrd"},
		{"the limit makes room", installed(SystemdBoot, 2, 1), nil, 5, 1, false, ""},
		{"but not with GRUB", installed(GRUB, 2, 1), nil, 5, 11, false, "kernel and initrd"},
		{"within the limit", installed(SystemdBoot, 2, 0), nil, 3, 1, false, "a boot entry needs"},
		{"beyond the limit", installed(SystemdBoot, 2, 1), nil, 2, 1, true, ""},
		{"GRUB always lists the default", installed(GRUB, 0, 11), nil, 1, 11, false, ""},
		{"a temporary initrd", installed(SystemdBoot, 2, 10), secrets(3, ""), 4, 10, false, ""},
		{"an old secret is missing", installed(GRUB, 2, 9), secrets(3, "/key"), 4, 1, false, ""},
		{"the default's secret is missing", installed(GRUB, 2, 9), secrets(3, "/key"), 3, 1, false, "/key"},
		{"a leftover", installed(GRUB, 2, 1), func(l *Layout) { l.Partitions[0].Files["kernels/x.tmp"] = 10 * block }, 5, 1, false, ""},
		{"another profile keeps its kernel", installed(SystemdBoot, 1, 99), func(l *Layout) {
			l.Generations = append(l.Generations, Generation{"system-profiles/test", 4, name(4)})
		}, 5, 12, false, ""},
		{"a small ESP", installed(SystemdBoot, 0, 99), installer(func(i *Installer) { i.ESP = "/other" }), 5, 1, false, ""},
		{"an empty mirror", installed(GRUB, 1, 99), installer(func(i *Installer) { i.Folders = []string{"/boot", "/other"} }), 5, 12, false, "/other has"},
		{"an unread folder", installed(GRUB, 1, 0), installer(func(i *Installer) { i.Folders = []string{"/new"} }), 5, 0, false, "/new has not been read"},
		{"an unknown limit", installed(GRUB, 1, 0), installer(func(i *Installer) { i.HasLimit = false }), 5, 0, false, "doesn't know"},
		{"beside the store", installed(GRUB, 1, 0), func(l *Layout) { l.Partitions[0].WithStore = true }, 5, 0, false, ""},
		{"not asked", Layout{}, nil, 5, 0, false, "could not be read"},
	} {
		if tt.change != nil {
			tt.change(&tt.layout)
		}
		c := tt.layout.SetDefault(own(tt.system), tt.system)
		room, _ := c.Tightest()
		said := c.Problem() + c.Unknown
		if room.Needs != tt.needs*block || c.NewGeneration != tt.renews || (said == "") != (tt.says == "") || !strings.Contains(said, tt.says) {
			t.Errorf("%s: needs %d blocks, new generation %v, %q", tt.name, room.Needs/block, c.NewGeneration, said)
		}
	}
}

func TestDeleteGenerations(t *testing.T) {
	third := []string{grubInitrd(3)}
	if c := installed(GRUB, 2, 1).DeleteGenerations(name(4), []int{2, 3}); c.Problem() != "" || !slices.Equal(c.DeleteFirst, third) {
		t.Errorf("on a full partition: %q, and first deletes %q", c.Problem(), c.DeleteFirst)
	}
	l := installed(GRUB, 2, 999)
	if c := l.DeleteGenerations(name(4), []int{1, 2, 3, 4}); len(c.DeleteFirst) > 0 || c.After.FreedSince(l) != 10*block || len(c.After.Generations) != 1 {
		t.Errorf("with room: %+v", c)
	}
	if c := installed(SystemdBoot, 1, 999).DeleteGenerations(name(2), []int{1}); c.Problem() == "" || c.Boots != name(4) {
		t.Errorf("a default beyond the limit: %q, and boots %s", c.Problem(), c.Boots)
	}

	l.Generations[2].System = ""
	delete(l.Systems, name(3))
	l.Partitions[0].Files["kernels/../../etc/shadow"] = 1
	if unused := l.Predict(own(4)).UnusedKernels(); l.StaleEntries(GRUB) != 1 || l.StaleEntries(Extlinux) != 0 || !slices.Equal(unused, third) {
		t.Errorf("after nix.gc: %d stale entries, and the unused kernels %q", l.StaleEntries(GRUB), unused)
	}
}

// Whatever changes follow each other, those without a problem keep a complete default entry, and the partition never overflows.
func TestChangesKeepTheDefault(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, tooltest.Seed(t)))
		kind, limit, free := []Kind{SystemdBoot, GRUB, Extlinux}[seed%3], random.IntN(4), random.Int64N(30)
		first, boots := installed(kind, limit, free), name(4)
		l, size := first, first.Partitions[0].Free+first.Partitions[0].used()
		for range 12 {
			n := 1 + random.IntN(5)
			c := l.SetDefault(own(n), n)
			if c.Boots != name(n) {
				t.Fatalf("seed %d: expected the default %d, got %s", seed, n, c.Boots)
			}
			if random.IntN(3) == 0 {
				c = l.DeleteGenerations(boots, []int{n, n + 1})
			}
			if c.Problem() != "" {
				continue
			}
			l, boots = c.After, c.Default
			p, initrd := l.Partitions[0], l.Installers[boots].nameOf(l.Systems[boots].Initrd.Path)
			complete := l.Lists(boots) && p.Files[initrd] > 0 && !slices.Contains(c.DeleteFirst, "/boot/"+initrd)
			if !complete || p.Free < 0 || p.Free+p.used() != size {
				t.Fatalf("seed %d: %+v", seed, c)
			}
		}
		if !reflect.DeepEqual(first, installed(kind, limit, free)) {
			t.Fatalf("seed %d: a forecast has changed its layout", seed)
		}
	}
}

func TestWhichGenerationBecomesCurrent(t *testing.T) {
	for _, tt := range []struct {
		name                          string
		limit, current, system, asked int
		more                          []Generation
		want, added                   int
	}{
		{name: "a new system", current: 4, system: 5, want: 5, added: 1},
		{name: "a new system after a rollback", current: 2, system: 5, want: 5, added: 1},
		{name: "the newest system after a rollback", current: 2, system: 4, want: 4},
		{name: "an old system deployed again", current: 4, system: 2, want: 5, added: 1},
		{name: "a rollback", current: 4, system: 2, asked: 2, want: 2},
		{name: "a rollback to the last entry", limit: 3, current: 4, system: 2, asked: 2, want: 2},
		{name: "a rollback beyond the limit", limit: 2, current: 4, system: 2, asked: 2, want: 5, added: 1},
		{name: "the number has another system now", current: 4, system: 2, asked: 3, want: 5, added: 1},
		{name: "the current one has the system too", current: 7, system: 2, asked: 2, more: []Generation{{mainProfile, 7, name(2)}}, want: 7},
		{name: "another profile has the system", current: 4, system: 5, asked: 9, more: []Generation{{"system-profiles/a", 9, name(5)}}, want: 5, added: 1},
		{name: "an unknown installer", current: 4, system: 6, asked: 6, more: []Generation{{mainProfile, 6, name(6)}, {mainProfile, 7, name(1)}}, want: 6},
	} {
		l := installed(SystemdBoot, tt.limit, 99)
		l.Current, l.Generations = tt.current, append(l.Generations, tt.more...)
		after := l.SetDefault(own(tt.system), tt.asked).After
		if after.Current != tt.want || len(after.Generations) != len(l.Generations)+tt.added {
			t.Errorf("%s: expected generation %d, got %d of %v", tt.name, tt.want, after.Current, after.Generations)
		}
	}
}

func TestOnlyTheNamedGenerationsAreDeleted(t *testing.T) {
	l, other := installed(GRUB, 9, 999), Generation{"system-profiles/a", 4, name(4)}
	l.Current, l.Generations = 2, append(l.Generations, other)
	c := l.DeleteGenerations(name(2), []int{2, 3, 4})
	want := []Generation{{mainProfile, 1, name(1)}, {mainProfile, 2, name(2)}, other}
	if !slices.Equal(c.After.Generations, want) || !slices.Equal(c.Deletes, []string{grubInitrd(3)}) {
		t.Errorf("keeps %v, and deletes %q", c.After.Generations, c.Deletes)
	}
}

// Deleting generation 3 brings generation 2 back into the menu, which takes 11 blocks.
func TestKernelsAreDeletedFirstOnlyWhenRoomIsShort(t *testing.T) {
	for _, tt := range []struct {
		name      string
		kind      Kind
		free      int64
		withStore bool
		want      int
	}{
		{"room with the margin", GRUB, 11 + Margin/block, false, 0},
		{"a block less", GRUB, 10 + Margin/block, false, 1},
		{"extlinux", Extlinux, 1, false, 1},
		{"systemd-boot deletes first by itself", SystemdBoot, 1, false, 0},
		{"the room is unknown", GRUB, 0, true, 0},
	} {
		l := installed(tt.kind, 2, tt.free)
		l.Partitions[0].WithStore = tt.withStore
		if c := l.DeleteGenerations(name(4), []int{3}); len(c.DeleteFirst) != tt.want || c.Problem() != "" {
			t.Errorf("%s: first deletes %q; %s", tt.name, c.DeleteFirst, c.Problem())
		}
	}
}

func TestKernelsOfSystemsOnTheHostAreInUse(t *testing.T) {
	l := installed(GRUB, 2, 99)
	l.editSystem(3, func(s *System) { s.Kernel.Path = fmt.Sprintf("/nix/store/%032d-linux/bzImage", 3) })
	c := l.Predict(own(4)).After.SetDefault(own(5), 0)
	if len(c.Deletes) != 2 || len(c.UnusedKernels()) > 0 {
		t.Errorf("deletes %q, of which %q are unused", c.Deletes, c.UnusedKernels())
	}
}

func TestOnlyKernelsGoToRm(t *testing.T) {
	for path, want := range map[string]bool{
		"/boot/kernels/HASH-linux-6.12-bzImage": true,
		"/boot-2/nixos/HASH-linux-Image":        true,
		"/boot/kernels/HASH-system-secrets":     false,
		"/boot/kernels/my-own-initrd":           false,
		"/boot/grub/HASH-a-initrd":              false,
		"/boot/../kernels/HASH-a-initrd":        false,
		"/boot/kernels/HASH-a/b-initrd":         false,
		"/boot/kernels/HASH-*-initrd":           false,
		"/boot/kernels/HASH-a-initrd b":         false,
	} {
		if got := kernelCopies([]string{strings.Replace(path, "HASH", strings.Repeat("a", 32), 1)}); (len(got) == 1) != want {
			t.Errorf("%s: expected %v, got %q", path, want, got)
		}
	}
}
