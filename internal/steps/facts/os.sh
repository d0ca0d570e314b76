# The operating system.
# shellcheck disable=SC1091 # the host's file, which is made to be read so
. /etc/os-release || exit
say id "$ID"
say name "${PRETTY_NAME-}"
say version "${VERSION_ID-}"
say hostName "$(uname -n)"
[ ! -e /run/current-system ] || say system "$(readlink -f /run/current-system)"
read -r uptime _ </proc/uptime && say uptime "${uptime%.*}"
