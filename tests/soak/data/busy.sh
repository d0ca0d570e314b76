#!/bin/sh
# Prints what a deploy still has running on a host: "guard", "run" or "lock". A unit that waits for a deployer to release the boot entry
# changes nothing, so it counts only once it has its script.
for unit in /run/systemd/units/invocation:deploy-ssh-*; do
    [ -L "$unit" ] || continue
    id=${unit#*:deploy-ssh-}
    case $id in
    *-back.service) echo guard ;;
    *-boot.service) [ ! -e "/run/deploy-ssh/${id%-boot.service}/boot.sh" ] || echo run ;;
    *) echo run ;;
    esac
done
if [ -e /run/deploy-ssh/lock ] && ! flock -n /run/deploy-ssh/lock true; then echo lock; fi
