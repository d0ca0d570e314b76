package host

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The boot loaders that can do a trial boot.
const (
	GRUB        = "grub"
	SystemdBoot = "systemd-boot"
)

// BootLoader is a build of a boot loader. The zero value is an unknown one.
type BootLoader struct {
	// Kind is [GRUB] or [SystemdBoot].
	Kind string
	// Build is what NixOS's installer compares: GRUB's store paths, separated by spaces, or systemd-boot's version. It is empty
	// for a GRUB of which NixOS only writes the menu.
	Build string
}

// ParseBootLoader reads what loader_of prints on a host.
func ParseBootLoader(text string) BootLoader {
	kind, build, _ := strings.Cut(text, " ")
	if kind != GRUB && kind != SystemdBoot {
		return BootLoader{}
	}
	return BootLoader{kind, strings.TrimSpace(build)}
}

// Updates reports whether installing this loader is known to replace the program of an older one. install-grub.pl does so
// whenever a store path differs, and bootctl only for a higher version.
func (l BootLoader) Updates(old BootLoader) bool {
	switch {
	case l.Build == "" || l.Kind != old.Kind:
		return false
	case l.Kind == SystemdBoot:
		return slices.Compare(versionNumbers(l.Build), versionNumbers(old.Build)) > 0
	}
	return l.Build != old.Build
}

var numericVersion = regexp.MustCompile(`^[0-9]+([.][0-9]+)*`)

func versionNumbers(version string) []int {
	var numbers []int
	for part := range strings.SplitSeq(numericVersion.FindString(version), ".") {
		n, _ := strconv.Atoi(part) // a missing version is older than all others
		numbers = append(numbers, n)
	}
	return numbers
}
