# Has this host fetch the closures of some paths from caches.
# uses: fetch.sh keep.sh privatecache.sh
# input: roots - these paths
# input: missing - the paths to fetch; when it is empty, the roots lead to all of them
# input: config - settings of Nix, which name the caches
set -f
private_cache
use_caches "$config"
# shellcheck disable=SC2086 # a list of paths
keep $missing

# shellcheck disable=SC2046,SC2086 # a list of paths
fetch $(printf '%s\n' $roots $missing | grep -v '[.]drv$')

# Nix would build a derivation instead of fetching it. So this asks for an output that the derivation
# doesn't have: Nix fetches it with all that it leads to, finds that out and stops. Therefore each
# has a call of its own.
# shellcheck disable=SC2086 # a list of paths
for derivation in $(printf '%s\n' $roots | grep '[.]drv$'); do
    fetch "$derivation!deploy-ssh-fetches"
done
arrived
