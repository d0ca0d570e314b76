# Fetches or builds what only some tests need, on a throwaway layer over the hosts' root.
#
# usage: extras.sh DIR ROOT debs PACKAGE...   puts into DIR the .debs that ROOT lacks for the packages
#        extras.sh DIR ROOT su                puts shadow's su into DIR
dir=$1 root=$2 what=$3
shift 3

work=$dir/work
top=$work/top
mkdir -p "$work"
mount -t tmpfs tmpfs "$work"
mkdir "$work/upper" "$work/overlay" "$top"
mount -t overlay -o "lowerdir=$root,upperdir=$work/upper,workdir=$work/overlay" overlay "$top"

# The machine's apt fetches, as it does for mmdebstrap, because it can reach the mirror. It reads the root's
# sources, keys and installed packages.
export APT_CONFIG="$work/apt.conf"
cat >"$APT_CONFIG" <<END
Dir "$top";
Dir::State::status "$top/var/lib/dpkg/status";
Acquire::Languages "none";
Acquire::Retries "3";
APT::Install-Recommends "false";
APT::Sandbox::User "root";
END
debs=$top/var/cache/apt/archives

download() {
	apt-get -q update --error-on=any
	apt-get -q install --yes --download-only "$@"
}

case $what in
debs)
	download "$@"
	find "$debs" -name '*.deb' -exec cp -t "$dir" {} +
	;;
su)
	sed -n 's/^deb /deb-src /p' "$top/etc/apt/sources.list" >"$top/etc/apt/sources.list.d/source.list"
	download xz-utils gcc make pkgconf libc6-dev libpam0g-dev
	# A compiler works without its packages' scripts, and unpacking is faster than installing.
	for deb in "$debs"/*.deb; do dpkg-deb --extract "$deb" "$top"; done
	mkdir "$top/shadow"
	cd "$top/shadow" || exit
	apt-get -q source --download-only --only-source shadow
	inside() { chroot "$top" env --chdir=/shadow "$@"; }
	# NixOS doesn't have Debian's patches, so we take only the upstream archive.
	inside tar -xf shadow_*.orig.tar.?z --strip-components=1
	mount --rbind /dev "$top/dev"
	inside ./configure --prefix=/usr --sysconfdir=/etc --with-su --with-libpam --without-libbsd \
		--disable-logind --disable-shared --disable-dependency-tracking CFLAGS=-O0
	inside make -j "$(nproc)" -C lib
	inside make -j "$(nproc)" -C src su
	cp src/su "$dir"
	cd /
	;;
esac

umount --lazy "$work"
rmdir "$work"
