package bootmenu

import "testing"

func TestSamePlace(t *testing.T) {
	for _, tt := range []struct {
		name string
		edit func(*Installer)
		want bool
	}{
		{"another limit", func(i *Installer) { i.Limit = 5 }, true},
		{"another loader", func(i *Installer) { i.Kind = GRUB }, false},
		{"another ESP", func(i *Installer) { i.ESP = "/efi" }, false},
		{"a new XBOOTLDR partition", func(i *Installer) { i.Folders = []string{"/kernels"} }, false},
	} {
		before := Installer{Kind: SystemdBoot, ESP: "/boot", Folders: []string{"/boot"}}
		after := before
		tt.edit(&after)
		if before.SamePlace(after) != tt.want {
			t.Errorf("%s: expected %v", tt.name, tt.want)
		}
	}
}

func TestSameKernel(t *testing.T) {
	a, b := File{"/a", 1}, File{"/b", 1}
	l := Layout{Systems: map[string]System{
		"booted": {Kernel: a, Initrd: b}, "edited": {Kernel: a, Initrd: b}, "new kernel": {Kernel: b, Initrd: b}, "new initrd": {Kernel: a, Initrd: a},
	}}
	for other, want := range map[string]bool{"edited": true, "new kernel": false, "new initrd": false, "unread": false} {
		if l.SameKernel("booted", other) != want {
			t.Errorf("%s: expected %v", other, want)
		}
	}
	if l.SameKernel("unread", "also unread") {
		t.Error("two unread systems have the same kernel")
	}
}

func TestLists(t *testing.T) {
	l := installed(GRUB, 2, 0)
	l.Partitions = append(l.Partitions, installed(SystemdBoot, 0, 0).Partitions...)
	if !l.Lists(name(3)) || l.Lists(name(2)) {
		t.Error("expected only the entries of the first partition")
	}
	l.Complete = false
	if l.Lists(name(3)) || (Layout{Complete: true}).Staging(1).Lists(name(3)) {
		t.Error("a partition that was not read lists a system")
	}
}

func TestStaleEntries(t *testing.T) {
	l := installed(GRUB, 9, 0)
	l.Generations = []Generation{{mainProfile, 3, ""}, {mainProfile, 4, name(4)}, {"system-profiles/broken", 4, ""}}
	if got := l.StaleEntries(GRUB); got != 3 {
		t.Errorf("expected the entries 1 to 3, got %d", got)
	}
}

func TestFreedSince(t *testing.T) {
	host := func(p Partition) Layout {
		p.Block = 10
		return Layout{Complete: true, Partitions: []Partition{p}}
	}
	kernel := host(Partition{Files: map[string]int64{"kernels/a": 11}, Entries: []Entry{{Size: 10}}})
	for _, tt := range []struct {
		name          string
		before, after Layout
		want          int64
	}{
		{"only the loader's blocks count", kernel, host(Partition{Free: 500}), 30},
		{"the menu has grown", host(Partition{Files: map[string]int64{"kernels/b": 1}}), kernel, 0},
		{"garbage collected beside it", host(Partition{WithStore: true}), host(Partition{WithStore: true, Free: 500}), 0},
		{"a loader whose files we don't know", host(Partition{Free: 100}), host(Partition{Free: 500}), 400},
		{"such a loader has grown", host(Partition{Free: 500}), host(Partition{Free: 100}), 0},
		{"not read before", Layout{}, host(Partition{Free: 500}), 0},
		{"not read afterwards", kernel, Layout{}, 0},
	} {
		if got := tt.after.FreedSince(tt.before); got != tt.want {
			t.Errorf("%s: expected %d, got %d", tt.name, tt.want, got)
		}
	}
}

func TestTheHostsAnswerWinsOverTheDeployers(t *testing.T) {
	host := Layout{Systems: map[string]System{name(4): {MissingSecret: "/key"}}, Installers: map[string]Installer{name(4): {Limit: 7}}}
	deployer := installed(GRUB, 2, 0)
	got := host.With(deployer)
	if len(got.Systems) != 5 || len(got.Installers) != 5 || got.Systems[name(4)].MissingSecret == "" || got.Installers[name(4)].Limit != 7 {
		t.Errorf("got %+v", got)
	}
	deployer.Complete = false
	if got := host.With(deployer); len(got.Systems) != 1 {
		t.Errorf("half an answer was used: %+v", got)
	}
}

func TestStagedFilesReplaceEarlierOnes(t *testing.T) {
	l := Layout{Partitions: []Partition{{Free: 100, Staged: 30}}}
	got := l.Staging(50).Partitions[0]
	if got.Free != 80 || got.Staged != 50 || l.Partitions[0].Free != 100 {
		t.Errorf("got %+v from %+v", got, l.Partitions[0])
	}
}
