# Makes a host a plain Debian with Nix and an ordinary user.
#
# usage: debian.sh USER HOMES SINGLE-USER
user=$1 home=$2/$1 single=$3

rm -f /etc/NIXOS
ln -sf dash /usr/bin/sh
ln -sf /usr/bin/mawk /etc/alternatives/awk
mkdir -p "$2"
useradd --create-home --home-dir "$home" --shell /bin/bash --password '*' "$user"
install -d -o "$user" -g "$user" -m 700 "$home/.ssh"
install -o "$user" -g "$user" -m 600 /root/.ssh/authorized_keys "$home/.ssh/"
nix-store --init

if [ "$single" = false ]; then
	echo "trusted-users = root $user" >>/etc/nix/nix.conf
	systemd-run --quiet --unit nix-daemon nix-daemon
	await '[ -S /nix/var/nix/daemon-socket/socket ]'
	exit
fi
mkdir -p /opt/nix/bin /tmp/nix/bin
mv /usr/bin/nix /usr/bin/nix-* /opt/nix/bin
ln -s /opt/nix/bin/* /tmp/nix/bin
chown -R "$user:$user" /nix
# shellcheck disable=SC2016 # her shell expands it
runuser -l "$user" -c '/opt/nix/bin/nix-env --quiet -i "$(/opt/nix/bin/nix-store --add /tmp/nix)"'
rm -r /tmp/nix
