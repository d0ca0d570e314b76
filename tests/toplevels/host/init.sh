#!/bin/bash
# A toplevel's init. NixOS runs it as the last part of booting, before systemd;
# here a unit early in systemd's own boot runs it (stage-2.service), which
# has the same effect: the toplevel is activated before sysinit.target, so before
# file rules and ordinary units.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
systemConfig=$(dirname "$(readlink -f "$0")")
echo "booting system configuration $systemConfig"
shopt -s nullglob
wanted=(/etc/static/systemd/system/*.wants/*)
NIXOS_ACTION=boot "$systemConfig/activate" "$systemConfig"
# As in NixOS's stage-2-init.sh, this link is newer than /run/current-system until the first switch.
ln -sfn "$systemConfig" /run/booted-system
mkdir -p /nix/var/nix/gcroots
ln -sfn /run/booted-system /nix/var/nix/gcroots/booted-system
# systemd has queued what the previous system wanted, and would start Debian's unit of such a name.
for link in "${wanted[@]}"; do
  [ -L "$link" ] || systemctl stop --no-block "${link##*/}"
done
systemctl daemon-reload
[ "${1:-}" = no-start ] || systemctl start --no-block multi-user.target default.target
