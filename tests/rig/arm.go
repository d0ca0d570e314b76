package rig

import "context"

// PoseAsARM makes a running host pose as an aarch64 machine, also after a switch or a reboot. Its Nix builds
// derivations for aarch64-linux and refuses others, and uname says aarch64. Its programs stay those of this machine.
func (h *Host) PoseAsARM(ctx context.Context) error {
	_, err := h.ok(ctx, Cmd{Args: []string{"sh", "-ec", `printf '%s\n' 'system = aarch64-linux' 'extra-platforms =' >>/etc/nix/nix.conf
[ -e /usr/lib/uname ] || mv /usr/bin/uname /usr/lib/uname
printf '%s\n' '#!/bin/sh' '/usr/lib/uname "$@" | /usr/bin/sed s/x86_64/aarch64/g' >/usr/bin/uname
chmod 755 /usr/bin/uname`}})
	return err
}
