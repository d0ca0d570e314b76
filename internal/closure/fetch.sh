# Has this host fetch paths from caches, and prints Nix's messages and the samples of sample.sh. It fails while the host
# lacks any of $roots.
# uses: keep.sh privatecache.sh sample.sh
# input: missing - the paths that may arrive
# input: wanted - those that Nix is asked for
# input: config - settings of Nix, which name the caches
# input: ample - 1 if the host has memory to spare
# hook: attended

# With -vv, Nix names each path that it has stored, but also each file that it deduplicates. BusyBox's grep can't pass lines
# on at once, and leaves them to cat.
realise() {
    [ $# != 0 ] || return 0
    # shellcheck disable=SC2069 # only Nix's messages are of interest, not the paths it prints
    { attended nix-store --realise -vv "$@" 2>&1 >/dev/null || ended nix-store $?; } |
        { grep -av --line-buffered -e "^linking ['\"]" -e "^downloading '" 2>/dev/null || cat; }
}

set -f
private_cache
export NIX_CONFIG="$NIX_CONFIG
$config"
# glibc keeps freed memory for each thread, so the buffers of finished downloads would add up to 100 MB and more.
[ "$ample" = 1 ] || export MALLOC_ARENA_MAX=1
# shellcheck disable=SC2086 # a list of paths
keep $missing

# shellcheck disable=SC2046,SC2086 # a list of paths
sampled realise $(printf '%s\n' $wanted | grep -v '[.]drv$')

# Nix would build a derivation instead of fetching it. So this asks for an output that the derivation
# doesn't have: Nix fetches it with all that it leads to, finds that out and stops. Therefore each
# has a call of its own.
# shellcheck disable=SC2086 # a list of paths
for derivation in $(printf '%s\n' $wanted | grep '[.]drv$'); do
    sampled realise "$derivation!deploy-ssh-fetches"
done
arrived
