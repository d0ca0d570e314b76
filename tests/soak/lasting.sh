#!/bin/sh
# Sends a host into emergency mode in a way that no rollback undoes, because the cause is in /run. A host that may not reboot
# recovers after three minutes, so that the soak can go on.
cd /run/systemd/system || exit
# Emergency mode also stops those that default.target doesn't start again.
listening=$(systemctl list-units --type=socket,timer --state=active --plain --no-legend | cut -d ' ' -f 1 | grep '^systemd-' | xargs)
printf '%s\n' '[Mount]' What=none Where=/run/data Type=tmpfs Options=no-such-option >run-data.mount
printf '%s\n' '[Unit]' DefaultDependencies=no Requires=run-data.mount OnFailure=emergency.target OnFailureJobMode=replace-irreversibly >local-fs.target
systemctl daemon-reload
systemd-run -q -p DefaultDependencies=no --working-directory="$PWD" sh -c "sleep 180; rm run-data.mount local-fs.target
    rmdir /run/data; systemctl daemon-reload; systemctl reset-failed; systemctl start default.target $listening"
systemctl stop local-fs.target
systemctl --no-block --job-mode=replace-irreversibly start emergency.target
