package bootmenu

import (
	"reflect"
	"strings"
	"testing"
)

func TestRead(t *testing.T) {
	for answer, complete := range map[string]bool{
		"partition /boot 512 3 own;staged 513;complete": true,
		"partition /boot 512 3 own":                     false,
		"partition /boot 0 3 own;complete":              false,
		"partition /boot 512 -3 own;complete":           false,
		"partition /$(x) 512 3 own;complete":            false,
		"file 1 kernels/x;complete":                     false,
		"complete;partition /boot 512 3 own":            false,
	} {
		l := Parse(strings.ReplaceAll("loader grub;"+answer, ";", "\n"+Fact+" "))
		main, _ := l.Staging(0).Main()
		if l.Complete != complete || (complete && main.Free != 5*512) {
			t.Errorf("%s: %+v", answer, l)
		}
	}
}

func TestReadAWholeAnswer(t *testing.T) {
	const answer = `
installer /a place systemd_boot|/efi|/boot
installer /a limit 5
installer /a rewrites-initrds yes
installer /b place grub|/boot|
installer /b place grub|/mirror|
installer /b limit 0
installer /c read
system /a 100 /kernel 200 /initrd
secrets /a /append
missing /a /key
specialisation /a /b
specialisation /a /c
generation system-10-link /a
generation system-9-link -
generation system-profiles/web-1-2-link /b
current system-10-link
partition /boot 512 3 own
entry systemd_boot 10 300 /a
staged 1
staged 512
partition /efi 4096 2 shared
file 7 EFI/nixos/a b
complete`
	want := Layout{
		Complete: true, Current: 10,
		Installers: map[string]Installer{
			"/a": {Kind: SystemdBoot, Folders: []string{"/boot"}, ESP: "/efi", Limit: 5, HasLimit: true, RewritesInitrds: true},
			"/b": {Kind: GRUB, Folders: []string{"/boot", "/mirror"}, HasLimit: true},
			"/c": {},
		},
		Systems: map[string]System{
			"/a": {Kernel: File{"/kernel", 100}, Initrd: File{"/initrd", 200}, Secrets: "/append", MissingSecret: "/key", Specialisations: []string{"/b", "/c"}},
		},
		Generations: []Generation{{"system-profiles/web-1", 2, "/b"}, {mainProfile, 9, ""}, {mainProfile, 10, "/a"}},
		Partitions: []Partition{
			{Folder: "/boot", Block: 512, Free: 3 * 512, Staged: 2 * 512, Files: map[string]int64{}, Entries: []Entry{{SystemdBoot, 10, "/a", 300}}},
			{Folder: "/efi", Block: 4096, Free: 2 * 4096, WithStore: true, Files: map[string]int64{"EFI/nixos/a b": 7}},
		},
	}
	if got := Parse(strings.ReplaceAll(answer, "\n", "\n"+Fact+" ")); !reflect.DeepEqual(got, want) {
		t.Errorf("expected\n%+v, got\n%+v", want, got)
	}
}
