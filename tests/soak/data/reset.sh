#!/bin/sh
# Removes all that an earlier history has left on a host's disk. A reboot clears the rest.
set -eu
# The timer and its job go first, because they would start the others again. A pattern may match nothing.
for units in 'deploy-ssh-*' 'billing.t*' 'billing.*' 'shop.*' 'worker.*' 'postgresql.*'; do
    systemctl stop "$units"
done
rm -rf /nix/var/deploy-ssh* /nix/var/nix/profiles/system* /boot/loader/entries/*
rm -rf /var/lib/shop* /var/lib/store* /var/lib/market* /var/lib/bazaar* /var/lib/private /var/lib/postgresql /srv/* /mnt/big /opt/*
