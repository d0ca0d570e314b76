package rig

import (
	"context"
	_ "embed"
	"os"
	"strconv"
)

var (
	//go:embed debian.sh
	debianScript string
	//go:embed mac.sh
	macScript string
	//go:embed mactool.sh
	macTool string
)

const (
	// User is the ordinary user of a host that poses as Debian or as a Mac. She accepts the deployer's key.
	User = "alice"
	// MacPort is where a host is a Mac, and MacRoot the folder of the host that is the / of that Mac.
	MacPort, MacRoot = 2222, "/mac"
)

// PoseAsDebian makes a running host, which has no system yet, the plain Debian that it is. [User] has no way to become root.
// Nix's daemon trusts her; with singleUser there is none, she owns the store, and only her profile has Nix.
func (h *Host) PoseAsDebian(ctx context.Context, singleUser bool) error {
	_, err := h.ok(ctx, Cmd{Args: []string{"sh", "-ec", debianScript, "sh", User, "/home", strconv.FormatBool(singleUser)}})
	return err
}

// PoseAsMac makes a running host, which has no system yet, a Mac for logins on [MacPort], until it reboots; see mac.sh.
// Root can log in. Nix's daemon trusts [User], who needs no password for sudo.
// RIG_MAC_BASH in the environment can name a program that takes the place of Debian's bash there, such as a bash 3.2.
func (h *Host) PoseAsMac(ctx context.Context) error {
	if _, err := h.ok(ctx, Cmd{Args: []string{"sh", "-ec", "echo extra-platforms = aarch64-darwin >>/etc/nix/nix.conf\n" + debianScript, "sh", User, "/Users", "false"}}); err != nil {
		return err
	}
	if _, err := h.ok(ctx, Cmd{Args: []string{"sh", "-ec", macScript, "sh", User, MacRoot, strconv.Itoa(MacPort), macTool}}); err != nil {
		return err
	}
	if os.Getenv("RIG_MAC_BASH") == "" {
		return nil
	}
	bash, err := os.ReadFile(os.Getenv("RIG_MAC_BASH"))
	if err != nil {
		return err
	}
	return h.WriteFile(ctx, MacRoot+"/usr/bin/bash", bash, 0o755)
}

// OnMac runs a script as root on the Mac that the host poses as, like [Host.Sh].
func (h *Host) OnMac(ctx context.Context, script string) (string, error) {
	return h.ok(ctx, Cmd{
		Args: []string{"/usr/sbin/chroot", MacRoot, "/bin/sh", "-c", script},
		Env:  []string{"PATH=/nix/var/nix/profiles/default/bin:/usr/bin:/bin:/usr/sbin:/sbin"},
	})
}
