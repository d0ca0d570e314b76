# Turns a host into one of the kinds of kinds.go.
#
# usage: kinds.sh KIND ADMIN PASSWORD
kind=$1 admin=$2 password=$3

# service NAME SETTING...: starts a service now and at each boot. It goes in /usr, because a system owns /etc/systemd/system.
service() {
	unit=$1.service
	shift
	printf '%s\n' '[Unit]' Before=ssh.service '[Service]' "$@" >"/usr/lib/systemd/system/$unit"
	ln -s "../$unit" /usr/lib/systemd/system/multi-user.target.wants/
	systemctl start "$unit"
}

daemon() {
	service nix-daemon "$@" 'ExecStartPost=/usr/local/bin/await "nix store ping --store daemon"'
}

configure_sshd() { printf '%s\n' "$@" >>/etc/ssh/sshd_config.d/30-kind.conf; }

# add_admin [TAG]: makes the login user, with a rule for sudo if there is a tag. Call it after any other configure_sshd.
add_admin() {
	useradd --create-home --shell /bin/bash "$admin"
	echo "$admin:$password" | chpasswd
	[ $# = 0 ] || echo "$admin ALL=(root) $1: /bin/sh" >/etc/sudoers.d/admin
	configure_sshd "Match User $admin" 'AuthorizedKeysCommand /usr/bin/cat /root/.ssh/authorized_keys' 'AuthorizedKeysCommandUser root'
}

case $kind in
lxc)
	# On NixOS the login shell sets it, and not PAM, so sudo drops it.
	configure_sshd 'SetEnv NIX_REMOTE=daemon'
	daemon ExecStart=/usr/bin/nix-daemon
	;;
shared-store)
	configure_sshd 'SetEnv NIX_REMOTE=daemon'
	add_admin NOPASSWD
	# The mounts outlast the daemon, so a restart must not add more.
	daemon 'ExecStartPre=sh -c "mountpoint -q /nix/store || mount --bind -o ro /nix/store /nix/store"' \
		'ExecStartPre=sh -c "mountpoint -q /nix/var/nix/db || mount --bind -o ro /nix/var/nix/db /nix/var/nix/db"' \
		'ExecStart=unshare --mount --net sh -ec "umount -l /nix/store /nix/var/nix/db; exec nix-daemon"'
	;;
daemon-proxy)
	add_admin NOPASSWD
	daemon ExecStart=/usr/bin/nix-daemon Environment=https_proxy=http://127.0.0.1:3128 Nice=5
	;;
agent-sudo)
	add_admin PASSWD
	install -m 644 /root/.ssh/authorized_keys /etc/ssh/sudo_keys
	echo 'Defaults env_keep += SSH_AUTH_SOCK' >>/etc/sudoers.d/admin
	cat >/etc/pam.d/sudo <<-END
		auth sufficient pam_ssh_agent_auth.so file=/etc/ssh/sudo_keys
		auth sufficient pam_unix.so
		auth [default=die] pam_faillock.so authfail
		account required pam_unix.so
		session required pam_unix.so
	END
	;;
restricted)
	add_admin PASSWD
	configure_sshd 'PermitTTY no'
	;;
utf8)
	configure_sshd 'SetEnv LANG=C.UTF-8'
	add_admin
	echo "permit nopass $admin" >/etc/doas.conf
	;;
uutils)
	uutils=/usr/lib/cargo/bin/coreutils
	set --
	for tool in "$uutils"/*; do
		[ ! -e "/usr/bin/${tool##*/}" ] || set -- "$@" "${tool##*/}"
	done
	# As on NixOS, a system's own scripts keep GNU's tools. They look in /usr/sbin first, and sw/bin leads to /usr/bin.
	(cd /usr/bin && cp "$@" /usr/sbin)
	for tool; do
		shift
		set -- "$@" "$uutils/$tool"
	done
	ln -sf "$@" /usr/local/bin
	ln -sf "$@" /usr/bin
	;;
inhibited)
	service backup 'ExecStart=systemd-inhibit --what=sleep:shutdown --who=backup "--why=copying the database" sleep infinity' \
		'ExecStartPost=/usr/local/bin/await "systemd-inhibit --list | grep -q backup"'
	;;
forwarding)
	export NIX_REMOTE=unix:///nix/var/nix/daemon-socket/socket
	configure_sshd "SetEnv NIX_REMOTE=$NIX_REMOTE"
	daemon ExecStart=/usr/bin/nix-daemon
	# Only a forwarder reports that the daemon has hung up on a wrong greeting.
	forwards() { echo 'no greeting' | nix-daemon --stdio 7>/dev/stdin 2>&1 | grep -aq 'daemon socket'; }
	if ! forwards; then
		# Nix 2.20 to 2.35 have a condition the wrong way round, and forward only with this flag.
		rm /usr/bin/nix-daemon
		cat >/usr/bin/nix-daemon <<-'END'
			#!/bin/bash
			[ "$1" != --stdio ] || [ "$NIX_REMOTE" = local ] || set -- --extra-experimental-features daemon-trust-override --force-untrusted "$@"
			exec -a nix-daemon /usr/bin/nix "$@"
		END
		chmod +x /usr/bin/nix-daemon
		forwards
	fi
	;;
*)
	echo "there is no kind of host named $kind" >&2
	exit 1
	;;
esac
systemctl restart ssh
