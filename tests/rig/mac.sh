# Makes a folder of a host look like the / of a Mac before nix-darwin, and starts an sshd whose sessions live in it.
# There is no /proc, /run, systemd or group root, /etc is a link, sh is bash, and the tools are those of macOS: see mactool.sh.
# The kernel stays Linux, so /dev/fd, which a Mac has, leads nowhere. The store and its daemon are the host's.
#
# usage: mac.sh USER FOLDER PORT TOOL
user=$1 top=$2 port=$3 tool=$4

mkdir -p "$top" && cd "$top"
mkdir -p private/var/db private/var/run private/var/tmp private/tmp usr/bin usr/sbin .linux/bin .linux/sbin
chmod 1777 private/tmp private/var/tmp
for folder in dev nix root Users usr/lib usr/lib64 usr/libexec usr/share; do
	[ ! -d "/$folder" ] || { mkdir -p "$folder" && mount --rbind "/$folder" "$folder"; }
done
mount --bind /usr/bin .linux/bin
mount --bind /usr/sbin .linux/sbin
ln -s usr/bin usr/sbin usr/lib usr/lib64 private/etc private/tmp private/var .

cp -a /etc private/etc
rm -rf etc/os-release etc/machine-id etc/hostname etc/systemd etc/debian_version
sed -i 's/^root:/wheel:/' etc/group etc/gshadow
printf '%s\n' 'system = aarch64-darwin' 'extra-platforms = x86_64-linux aarch64-linux' >>etc/nix/nix.conf
printf '%s\n' 'Defaults env_reset, timestampdir=/var/db/sudo' 'Defaults env_keep += "HOME MAIL"' 'root ALL = (ALL) ALL' "$user ALL = (ALL) NOPASSWD: ALL" >etc/sudoers

mkdir -p nix/var/nix/profiles/default/bin
# Linux's Nix looks for itself in /proc, and its garbage collector complains.
printf '%s\n' '#!/.linux/bin/dash' 'NIX_BIN_DIR=/.linux/bin GC_LOG_FILE=/dev/null exec "/.linux/bin/${0##*/}" "$@"' >.linux/nix
chmod 755 .linux/nix
for path in /usr/bin/nix /usr/bin/nix-*; do ln -s /.linux/nix "nix/var/nix/profiles/default/bin/${path##*/}"; done
cp /usr/bin/bash usr/bin/bash
ln -s bash usr/bin/sh
ln -s /.linux/bin/mawk usr/bin/awk
for name in '[' basename cmp comm curl dash diff dirname echo expr false gzip kill nohup openssl perl printf shasum sleep ssh sudo tar test true zsh; do
	ln -s "/.linux/bin/$name" usr/bin
done
printf '#!/.linux/bin/dash\n%s' "$tool" >.linux/tool
chmod 755 .linux/tool
for name in base64 cat chgrp chmod cp cut date dd df du env find grep head id install ln ls mkdir mkfifo mktemp mv pwd readlink rm rmdir \
	sed sort stat sw_vers sync tail tee touch tr uname uniq wc xargs; do
	ln -s /.linux/tool "usr/bin/$name"
done
ln -s /.linux/sbin/unix_chkpwd usr/sbin # for PAM
ln -s /.linux/tool usr/sbin/chown
ln -s /.linux/tool usr/sbin/sysctl
tr a-f A-F </proc/sys/kernel/random/boot_id >.linux/boot

cat >/etc/ssh/mac.conf <<END
Port $port
HostKey /etc/ssh/ssh_host_ed25519_key
PidFile none
ChrootDirectory $top
SetEnv PATH=/usr/bin:/bin:/usr/sbin:/sbin
END
systemd-run --quiet --unit mac-sshd --service-type notify /usr/sbin/sshd -D -f /etc/ssh/mac.conf
