# Runs the machine's apt on a Debian release and its updates, with the mirror and the keys of the hosts' root.
#
# usage: apt.sh DIR ROOT SUITE show NAME...               prints the records of all versions
#        apt.sh DIR ROOT SUITE download NAME=VERSION...   puts into DIR/debs what it lacks; call show first
dir=$1 root=$2 suite=$3 verb=$4
shift 4

mkdir -p "$dir/debs" "$dir/etc/apt/apt.conf.d" "$dir/etc/apt/preferences.d" \
	"$dir/var/lib/apt/lists/partial" "$dir/var/cache/apt/archives/partial"
cd "$dir/debs" || exit
cat >"$dir/apt.conf" <<END
Dir "$dir";
Dir::State::status "/dev/null";
Dir::Etc::trustedparts "$root/etc/apt/trusted.gpg.d";
Acquire::Check-Valid-Until "false";
Acquire::Languages "none";
Acquire::Retries "3";
APT::Sandbox::User "root";
END

case $verb in
show)
	mirror=$(grep -o -m 1 '[a-z]*:/[^ ]*' "$root/etc/apt/sources.list")
	# Security updates have an archive of their own: the machine's, or else the one beside the mirror.
	security=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian-Security' | head -n 1)
	cat >"$dir/etc/apt/sources.list" <<-END
		deb $mirror $suite main
		deb $mirror $suite-updates main
		deb $mirror $suite-proposed-updates main
		deb ${security:-${mirror%/}-security} $suite-security main
	END
	export APT_CONFIG="$dir/apt.conf"
	apt-get -qq update >&2 || echo "going on with the suites that the mirror has" >&2
	apt-cache show "$@"
	;;
download)
	APT_CONFIG=$dir/apt.conf apt-get -qq download "$@"
	;;
esac
