package bootmenu

import "fmt"

const block = 1 << 12

func name(n int) string { return fmt.Sprint("/nix/store/system-", n) }

// installed is a host with the generations 1 to 4, and the system 5 in its store. They share a kernel, and each has an initrd
// of 10 blocks.
func installed(kind Kind, limit int, freeBlocks int64) Layout {
	l := Layout{Complete: true, Current: 4, Systems: map[string]System{}, Installers: map[string]Installer{}, Partitions: []Partition{{Folder: "/boot", Block: block}}}
	installer := Installer{Kind: kind, Folders: []string{"/boot"}, Limit: limit, HasLimit: true}
	if kind == SystemdBoot {
		installer.ESP, installer.RewritesInitrds = "/boot", true
	}
	for n := 1; n <= 5; n++ {
		l.Installers[name(n)] = installer
		l.Systems[name(n)] = System{Kernel: File{"/nix/store/linux/bzImage", 1}, Initrd: File{fmt.Sprintf("/nix/store/%032d-initrd/initrd", n), 10 * block}}
		if n < 5 {
			l.Generations = append(l.Generations, Generation{mainProfile, n, name(n)})
		}
	}
	l = l.Predict(own(4)).After
	l.Partitions[0].Free = freeBlocks * block
	return l
}

func own(n int) Run { return Run{InstallerOf: name(n), Default: name(n)} }

// grubInitrd is GRUB's copy of the initrd of a system.
func grubInitrd(n int) string { return fmt.Sprintf("/boot/kernels/%032d-initrd-initrd", n) }

func (l Layout) editSystem(n int, edit func(*System)) {
	s := l.Systems[name(n)]
	edit(&s)
	l.Systems[name(n)] = s
}
