#!/bin/bash
# A system's init. As NixOS's stage-2-init.sh does, it activates the system and becomes systemd.
# An initrd with systemd of its own runs it only for the activation.
export PATH=/usr/sbin:/usr/bin
system=${0%/init}
ln -s /proc/self/fd /dev/fd
ln -s "$system" /run/booted-system
ln -sfn /run/booted-system /nix/var/nix/gcroots/booted-system
{
    echo "booting system configuration $system"
    NIXOS_ACTION=boot "$system/activate" "$system"
} >/dev/kmsg 2>&1
[ $$ != 1 ] || exec "$system/systemd/lib/systemd/systemd"
