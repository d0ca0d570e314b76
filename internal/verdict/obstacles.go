package verdict

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"errors"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Compatibility is what switch-to-configuration compares to decide whether a system can replace
// a running one without a reboot.
type Compatibility struct {
	// Interface is the init-interface-version; empty when unknown.
	Interface string
	// Inhibitors is switch-inhibitors, a JSON object of strings; empty when there is none.
	Inhibitors string
}

// Refusal says, before anything is copied, why the host would refuse to switch from the running
// to the wanted system; empty when it would not, as far as we know.
//
// switch-to-configuration refuses another init interface, and a key of switch-inhibitors that
// has different values in the two systems; see nixos/modules/system/activation in nixpkgs.
func Refusal(running, wanted Compatibility, noCheck bool) string {
	if running.Interface != "" && wanted.Interface != "" && running.Interface != wanted.Interface {
		return fmt.Sprintf("the init interface changes (%s -> %s), which needs a reboot", running.Interface, wanted.Interface)
	}
	if noCheck {
		return ""
	}
	var now, then map[string]string
	if json.Unmarshal([]byte(running.Inhibitors), &now) != nil || json.Unmarshal([]byte(wanted.Inhibitors), &then) != nil {
		// There are none, or only the host's own check can read them.
		return ""
	}
	var changes []string
	for _, key := range slices.Sorted(maps.Keys(then)) {
		if old, both := now[key]; both && old != then[key] {
			changes = append(changes, fmt.Sprintf("%s: %s -> %s", key, old, then[key]))
		}
	}
	if len(changes) == 0 {
		return ""
	}
	return "critical components change (" + strings.Join(changes, ", ") + "), which needs a reboot"
}

// Obstacle says why no system can be deployed to the host; nil when one can.
func Obstacle(h host.Host) error {
	tools := []string{"nix-store", "nix-env", "systemd-run"}
	switch {
	case h.NoSystem:
		tools = tools[:2]
	case !h.NixOS:
		return errors.New("the host does not run NixOS: it has no /etc/NIXOS, and its os-release names another system")
	case h.UID != 0:
		return fmt.Errorf("the login user has uid %d; switching a system needs root, so pass --sudo", h.UID)
	case h.UnitsUnread != "":
		return errors.New("systemd could not list the host's failed units: " + h.UnitsUnread)
	case !h.Systemd:
		return errors.New("this host does not run systemd (/run/systemd/system is missing)")
	}
	for _, tool := range tools {
		if h.Tools[tool] == "" {
			return errors.New(tool + " was not found on the host, neither in the system profile nor on the PATH")
		}
	}
	return nil
}
