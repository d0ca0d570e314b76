# Has this host fetch $roots, one of which may be the system $toplevel, from the caches that $config names,
# settings of Nix. $missing are the paths to fetch; when it is empty, the roots lead to all of them.
set -f
private_cache
use_caches "$config"
# shellcheck disable=SC2086 # a list of paths
keep $roots $missing

# Only Nix's messages are of interest, not the paths it prints.
fetch() {
    # shellcheck disable=SC2069
    [ $# = 0 ] || attended nix-store --realise "$@" 2>&1 >/dev/null || killed $?
}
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
