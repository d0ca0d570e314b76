# The running kernel.
# uses: say.sh

say release "$(uname -r)"
say architecture "$(uname -m)"
set -f
# shellcheck disable=SC2013 # parameters are words
[ ! -e /proc/cmdline ] || for parameter in $(cat /proc/cmdline); do say parameters "$parameter"; done
[ ! -e /proc/modules ] || while read -r module _; do say modules "$module"; done </proc/modules
