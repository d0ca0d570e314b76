package host

import "strings"

// BootParts are the parts of a system that only a boot brings: the paths to which its links lead, and the
// kernel's parameters. A system for a container has none.
type BootParts struct {
	Kernel, Initrd, Modules, Params string
}

// Unbooted names the parts of a system that differ from those which the host has booted, as [Host.NeedsReboot]
// does for a system that the host has. A container runs on the kernel of another system, so it has none.
func (h Host) Unbooted(wanted BootParts) []string {
	booted := h.BootedParts
	if h.Container != "" || booted.Kernel == "" || wanted.Kernel == "" {
		return nil
	}
	var changed []string
	for _, part := range []struct{ name, booted, wanted string }{
		{"kernel", booted.Kernel, wanted.Kernel},
		{"initrd", booted.Initrd, wanted.Initrd},
		{"kernel-modules", booted.Modules, wanted.Modules},
		{"kernel-params", booted.Params, wanted.Params},
	} {
		if strings.TrimSpace(part.booted) != strings.TrimSpace(part.wanted) {
			changed = append(changed, part.name)
		}
	}
	return changed
}
