# private_cache: has Nix keep what it learns from caches in a folder of this script's own, which
# goes when the script ends. Sets $scratch.
private_cache() {
    scratch=$(mktemp -d /run/deploy-ssh-copy.$$.XXXXXXXX 2>/dev/null || mktemp -d) || exit
    trap 'rm -rf "$scratch"' EXIT
    # Not every shell runs that trap after a signal. Without TERM: see attended.
    trap 'exit 1' HUP PIPE
    XDG_CACHE_HOME=$scratch
    export XDG_CACHE_HOME
    # Lix takes even root to its daemon, which has a cache of its own, and which this copy may be meant to repair.
    [ ! -w /nix/var/nix/db ] || export NIX_REMOTE="${NIX_REMOTE:-local}"
}
