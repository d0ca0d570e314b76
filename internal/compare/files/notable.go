package files

import (
	"regexp"
	"slices"
	"strings"
)

// baseService matches the services that most NixOS hosts have without anybody asking for them.
var baseService = regexp.MustCompile(`^(?:systemd|dbus|nixos|nix-(?:daemon|gc|optimise)|network|logrotate|audit|auditd|mount|modprobe|user|save-hwclock|` +
	`kmod-static-nodes|nscd|resolvconf|polkit|userborn|linger-users|lastlog2|suid-sgid-wrappers|reload-systemd|generate-shutdown-ramfs|.*getty)\b`)

// IsOwnService reports whether the name of a unit suggests a service that the host's owner has set up, other than sshd and the network.
func IsOwnService(unit string) bool {
	return strings.HasSuffix(unit, ".service") && vitalRole(unit) == "" && !baseService.MatchString(unit)
}

// NotableFirst returns the units in an order for lists that may be cut short: the owner's services, sshd, the network, and the rest.
func NotableFirst(units []string) []string {
	rank := func(unit string) int {
		switch {
		case IsOwnService(unit):
			return 0
		case vitalRole(unit) == SSHD:
			return 1
		case vitalRole(unit) == Network:
			return 2
		}
		return 3
	}
	return slices.SortedStableFunc(slices.Values(units), func(a, b string) int { return rank(a) - rank(b) })
}
