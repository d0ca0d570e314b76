# Becomes the shell that runs an operator's script, $1. A shell that doesn't know pipefail would end.
# shellcheck disable=SC3040 # only a try
if (set -o pipefail) 2>/dev/null; then
    exec /bin/sh -e -o pipefail -c "$1" sh
fi
exec /bin/sh -e -c "$1" sh
