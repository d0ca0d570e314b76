# The operating system.
# uses: say.sh

if command -v sw_vers >/dev/null; then
    ID=macos VERSION_ID=$(sw_vers -productVersion) && PRETTY_NAME="$(sw_vers -productName) $VERSION_ID"
else
    # shellcheck disable=SC1091 # the host's file, which is made to be read so
    . /etc/os-release
fi || exit
say id "$ID"
say name "${PRETTY_NAME-}"
say version "${VERSION_ID-}"
say hostName "$(uname -n)"
[ ! -e /run/current-system ] || say system "$(readlink -f /run/current-system)"
[ ! -e /proc/uptime ] || { read -r uptime _ </proc/uptime && say uptime "${uptime%.*}"; }
