#!/bin/bash
# census.sh: prints "KIND NAME" for each thing on this machine that could leak. Standard input has the patterns of secrets.
patterns=$(cat)

files() { find / /run /tmp /dev/shm /run/deploy-ssh-secrets -xdev -path /usr -prune -o "$@" -print 2>/dev/null | sort -u; }

# Nix, systemd, the boot loader and the stand-in for switch-to-configuration look after their own files.
others=(-false)
for path in /nix/store /nix/var/log /nix/var/nix/temproots /nix/var/nix/gcroots/auto '/nix/var/nix/profiles/system-*' /root/.cache/nix '*/booted-system' /boot \
	'/run/noise-*' /run/log /run/systemd /run/user '*/tmp/systemd-private-*' '/run/switch-to-configuration.*'; do
	others+=(-o -path "$path")
done
files \( "${others[@]}" \) -prune -o | sed 's/^/files /'

# The noisy services of flake.nix come and go.
processes=$(ps -e -o unit:80= -o comm=)
processes=$(sed -E '/^noise-/d; s/^[^ ]+ +//' <<<"$processes")
echo "processes ${processes//$'\n'/$'\n'processes }"
ss -Hatux exclude time-wait | awk '!/:7007 / { print "sockets", $1, $2 }'
systemctl list-units --all --plain --no-legend --state=active,activating,deactivating,failed | awk '$1 !~ /noise/ { print "units", $1 }'
awk '{ print "mounts", $2 }' /proc/mounts
{
	grep -hs '^RssAnon' /proc/[0-9]*/status | tr -dc '0-9\n'
	du -sk --exclude=/run/log --exclude=/run/host /run /tmp /dev/shm
} | awk '{ sum += $1 } END { print "memory", sum }'

{
	{ files -type f -cnewer /root/soak/began; printf '%s\n' /proc/[0-9]*/{cmdline,environ}; } |
		while mapfile -t -n 200 some && [ ${#some[@]} -gt 0 ]; do grep -lsaF -f - "${some[@]}" <<<"$patterns"; done
	journalctl -q --all -o export | grep -laF --label=journal -f <(printf '%s\n' "$patterns")
} | sed 's/^/secrets /'
