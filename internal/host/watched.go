package host

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Watched is a secret, a file or a unit whose value a host notes for a service at each switch; see probe/inputs.sh.
type Watched struct {
	// Unit is a service, a template or [NoUnit]. The path of a template may have %i.
	Unit string
	Kind WatchedKind
	Path string
	// Settings are the value of a [WatchedUnit].
	Settings string
}

// NoUnit is the unit of a secret that is watched whether a service names it or not.
const NoUnit = "-"

// WatchedKind is a word in the notes of hosts.
type WatchedKind string

const (
	// WatchedSecret is one of agenix or sops-nix.
	WatchedSecret WatchedKind = "secret"
	// WatchedFixedFile is a file in /etc that systemd reads for the service when it starts.
	WatchedFixedFile WatchedKind = "fixed"
	// WatchedFile is another file in /etc, for which a reload is enough.
	WatchedFile WatchedKind = "file"
	// WatchedUnit is the service's own settings. Its path is a dash.
	WatchedUnit WatchedKind = "unit"
)

// Compare orders by unit and path.
func (w Watched) Compare(other Watched) int {
	return cmp.Or(cmp.Compare(w.Unit, other.Unit), cmp.Compare(w.Path, other.Path), cmp.Compare(w.Kind, other.Kind))
}

// Pattern matches the loaded units that w stands for, as an argument of systemctl.
func (w Watched) Pattern() string { return strings.Replace(w.Unit, "@.", "@*.", 1) }

// For returns what is watched for a unit, and false if w is neither that unit nor its template.
func (w Watched) For(unit string) (Watched, bool) {
	template, instance := splitInstance(unit)
	isFor := w.Unit == unit || w.Unit == template
	w.Unit, w.Path = unit, strings.ReplaceAll(w.Path, "%i", instance)
	return w, isFor
}

// splitInstance turns getty@tty1.service into getty@.service and tty1. Both are empty for a service without a template.
func splitInstance(service string) (template, instance string) {
	prefix, instance, isInstance := strings.Cut(strings.TrimSuffix(service, ".service"), "@")
	if !isInstance {
		return "", ""
	}
	return prefix + "@.service", instance
}

// WatchList has what is watched in some systems, by toplevel.
type WatchList map[string][]Watched

// String returns the list as a host keeps it.
func (list WatchList) String() string {
	var text strings.Builder
	for _, toplevel := range slices.Sorted(maps.Keys(list)) {
		fmt.Fprintln(&text, "system", toplevel)
		for _, w := range list[toplevel] {
			line := fmt.Sprint(w.Unit, " ", w.Kind, " ", w.Path)
			if w.Kind == WatchedUnit {
				line += " " + w.Settings
			}
			fmt.Fprintln(&text, line)
		}
	}
	return text.String()
}

// SecretInstallers are the units of agenix and sops-nix.
var SecretInstallers = []string{"agenix-install-secrets.service", "sops-install-secrets.service", "sops-install-secrets-for-users.service"}

// InstallsSecrets reports whether a unit is one of [SecretInstallers].
func InstallsSecrets(unit string) bool { return slices.Contains(SecretInstallers, unit) }
