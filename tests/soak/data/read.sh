#!/bin/sh
# Prints a host's systems, its switches since the boot, and the orders in each folder. It uses none of the program's code.
# usage: read.sh PSQL
set -eu
label() { printf '%s %s\n' "$1" "${2##*-nixos-system-shop-}"; }

label runs "$(readlink /run/current-system)"
label booted "$(readlink /run/booted-system)"
while read -r key value; do [ "$key" != default ] || entry=$value; done </boot/loader/loader.conf
while read -r key init _; do [ "$key" != options ] || label boots "${init%/init}"; done <"/boot/loader/entries/$entry"
journalctl --sync
journalctl -q -b -t nixos -o cat | while read -r line; do
    case $line in 'switching to system configuration '*) label switch "$line" ;; esac
done

# A checkpoint brings PostgreSQL's rows into the files of their table. It may be down.
[ ! -d /var/lib/postgresql ] || "$1" -Xq --username=postgres --command=checkpoint 2>/dev/null || :
for folder in /var/lib/shop* /var/lib/store* /var/lib/market* /var/lib/bazaar* /var/lib/private/* /var/lib/postgresql/* /srv/* /mnt/big/* /opt/*; do
    if [ ! -d "$folder" ] || [ -L "$folder" ]; then continue; fi
    echo "folder $folder"
    for file in "$folder"/orders-* "$folder"/books/orders-*; do
        [ ! -e "$file" ] || echo "major ${file##*-}"
    done
    [ ! -d "$folder/base" ] || folder=$folder/base/5
    grep -raoh 'order [0-9][0-9]* ;' "$folder" || [ $? = 1 ]
done
