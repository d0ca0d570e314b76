# Has Nix fetch paths from caches.
# uses: keep.sh privatecache.sh sample.sh
# optional: ample - 1 if the host has memory to spare
# global: no_proxy - the variable of the environment that curl reads
# hook: attended

# use_caches SETTINGS: adds settings of Nix that name caches. The deployer's is on loopback, and a proxy must not see
# its address or its answers.
use_caches() {
    export NIX_CONFIG="$NIX_CONFIG
$1"
    export no_proxy="${no_proxy:-$NO_PROXY}"
    [ "$no_proxy" = '*' ] || export no_proxy="127.0.0.1${no_proxy:+,$no_proxy}"
}

# fetch PATH...: prints Nix's messages and the samples of sample.sh. Call private_cache first.
fetch() {
    [ $# != 0 ] || return 0
    sampled '' realise "$@"
    [ ! -e "$scratch/failed" ]
}

# With -vv, Nix names each path that it has stored, but also each file that it deduplicates. BusyBox's grep can't pass lines
# on at once, and leaves them to cat.
realise() {
    # glibc keeps freed memory for each thread, so the buffers of finished downloads would add up to 100 MB and more.
    [ "${ample:-0}" = 1 ] || export MALLOC_ARENA_MAX=1
    {
        # shellcheck disable=SC2069 # only Nix's messages are of interest, not the paths it prints
        attended nix-store --realise -vv "$@" 2>&1 >/dev/null || {
            killed $?
            : >"$scratch/failed"
        }
    } | { grep -av --line-buffered -e "^linking ['\"]" -e "^downloading '" 2>/dev/null || cat; }
}
