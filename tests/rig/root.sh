# Makes the root file system that all hosts of a rig share as their lower layer.
#
# usage: root.sh DIR SUITE MIRROR PACKAGES
dir=$1 suite=$2 mirror=$3 packages=$4

# A root that is cut off half-way is made again, so dpkg needs no sync after each package. A mirror may be
# older than a release's list of packages should be.
mmdebstrap --mode=root --variant=minbase --include="$packages" \
	--dpkgopt=force-unsafe-io --aptopt='Acquire::Check-Valid-Until "false"' "$suite" "$dir" ${mirror:+"$mirror"}
cd "$dir"

# On NixOS, sh is bash. Its awk is gawk, which Debian prefers too once it is installed.
ln -sf bash usr/bin/sh

# NixOS owns all of /etc/systemd/system: its activation puts a link into the store there.
# What Debian needs to come up is therefore enabled in /usr, and nothing else is.
units=usr/lib/systemd/system
rm -rf etc/systemd/system
mkdir -p etc/systemd/system $units/multi-user.target.wants
ln -s ../ssh.service $units/multi-user.target.wants/ssh.service
ln -sf ssh.service $units/sshd.service
# These are for disks, boot stages and chips that no host has. systemd reads them again and again.
(
	cd $units
	rm -rf initrd* sys-*.mount kmod-static-nodes.service ldconfig.service modprobe@.service quotaon* \
		systemd-battery-check.service systemd-binfmt.service systemd-bsod.service systemd-confext* systemd-creds* \
		systemd-firstboot.service systemd-fsck* systemd-hibernate* systemd-initctl* systemd-modules-load.service \
		systemd-pcr* systemd-quotacheck* systemd-sysext* systemd-tpm2* tpm2.target
	# And these are for consoles, sleep, SysV init and Debian's daily work.
	rm -rf ./*getty* runlevel* rc-local* cryptdisks* hwclock.service x11-common.service ./*suspend* ./*hybrid-sleep* \
		apt-daily* dpkg-db-backup* fstrim* man-db* dev-hugepages.mount dev-mqueue.mount proc-sys-fs-binfmt_misc* \
		systemd-ask-password-* systemd-journal-catalog-update.service systemd-random-seed.service systemd-update-done.service \
		systemd-tmpfiles-setup-dev* systemd-machine-id-commit.service systemd-remount-fs.service first-boot-complete.target
	find . -xtype l -delete
)
# A host has no console, and nobody reaches it but over its network.
rm -f usr/lib/systemd/system-generators/systemd-getty-generator
rm -f usr/lib/systemd/system-generators/systemd-ssh-generator

rm -f usr/lib/systemd/user-generators/* usr/lib/systemd/user-environment-generators/*

# Identities are each host's own.
rm -f etc/ssh/ssh_host_* etc/hostname etc/resolv.conf
: >etc/machine-id

mkdir -p etc/ssh/sshd_config.d
# Tests read the server's side of each connection from the journal. All else keeps sshd's defaults.
echo 'LogLevel DEBUG1' >etc/ssh/sshd_config.d/90-rig.conf

mkdir -p usr/lib/systemd/journald.conf.d
cat >usr/lib/systemd/journald.conf.d/rig.conf <<'END'
[Journal]
Storage=volatile
RateLimitBurst=0
END

mkdir -p etc/nix nix/store nix/var/nix
cat >etc/nix/nix.conf <<'END'
experimental-features = nix-command flakes
sandbox = false
build-users-group =
substituters =
END

# Newer than /usr: so no host spends its boot on ldconfig and the like.
touch etc/.updated var/.updated
