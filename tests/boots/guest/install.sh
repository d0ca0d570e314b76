#!/bin/sh
# usage: install.sh ROOT DEBIAN TOPLEVEL
#
# Makes the folder ROOT a host that boots TOPLEVEL, with the programs of the rig's root DEBIAN. ROOT has the
# Nix store and the boot loader's own files already. Run it in a mount namespace of its own.
set -eu
root=$1 debian=$2 toplevel=$3

cd "$root"
for name in bin sbin lib lib64 etc var root tmp; do cp -a "$debian/$name" .; done
mkdir -p boot dev proc run sys usr
rm -r var/cache var/lib/dpkg var/lib/apt etc/ssl etc/alternatives etc/fstab etc/systemd/system
mkdir etc/alternatives
cp -a "$debian/etc/alternatives/awk" etc/alternatives
touch etc/NIXOS
echo guest >etc/hostname
echo 0123456789abcdef0123456789abcdef >etc/machine-id

install -m 600 ../host-key etc/ssh/ssh_host_ed25519_key
# Without PAM a login starts no user manager, which takes seconds under emulation.
cat >etc/ssh/sshd_config.d/90-rig.conf <<'CONF'
HostKey /etc/ssh/ssh_host_ed25519_key
AuthorizedKeysFile /etc/ssh/authorized_keys
StrictModes no
UsePAM no
KexAlgorithms curve25519-sha256
CONF

cd etc/systemd
mkdir -p journald.conf.d system-generators system.control/ssh.service.d
# The journal of a failed boot must outlive it, as on NixOS.
printf '[Journal]\nStorage=persistent\n' >journald.conf.d/rig.conf
# Each process costs a tenth of a second or more, so the guest starts few.
printf '[Service]\nExecStartPre=\n' >system.control/ssh.service.d/quick.conf
for unit in systemd-sysctl.service systemd-sysusers.service systemd-tmpfiles-setup.service systemd-tmpfiles-clean.timer \
    systemd-user-sessions.service systemd-hostnamed.socket tmp.mount run-lock.mount; do
    ln -s /dev/null "system.control/$unit"
done
for generator in "$debian"/usr/lib/systemd/system-generators/*; do
    case $generator in
    *-debug-generator | *-fstab-generator) ;;
    *) : >"system-generators/${generator##*/}" ;;
    esac
done

cd "$root"
mount --bind -o ro "$debian/usr" usr
mount --rbind /dev dev
mount -t proc proc proc
mount -t tmpfs run run
chroot . nix-env -p /nix/var/nix/profiles/system --set "$toplevel"
NIXOS_NO_CHECK=1 NIXOS_NO_SYNC=1 chroot . "$toplevel/bin/switch-to-configuration" boot
