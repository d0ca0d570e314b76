# The running kernel.
# uses: say.sh

say release "$(uname -r)"
say architecture "$(uname -m)"
set -f
# shellcheck disable=SC2013 # parameters are words
[ ! -e /proc/cmdline ] || for parameter in $(cat /proc/cmdline); do say parameters "$parameter"; done
# shellcheck disable=SC2013 # so are the names of modules
[ ! -e /proc/modules ] || for module in $(cut -d ' ' -f 1 /proc/modules); do say modules "$module"; done
