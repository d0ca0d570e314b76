package verdict

import (
	"errors"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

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
