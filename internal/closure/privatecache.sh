# How the scripts of a copy run Nix.
# global: scratch - set by private_cache

# private_cache: has Nix keep what it learns from caches in the folder $scratch, which goes when the script ends.
private_cache() {
    scratch=$(exec mktemp -d /run/deploy-ssh-copy.$$.XXXXXXXX 2>/dev/null) || scratch=$(mktemp -d) || exit
    trap 'rm -rf "$scratch"' EXIT
    # Not every shell runs that trap after a signal. Without TERM: see attended.
    trap 'exit 1' HUP PIPE
    export XDG_CACHE_HOME="$scratch"
    use_local_store
}

# Lix takes even root to its daemon, which has a cache of its own, and which this copy may be meant to repair.
use_local_store() { [ ! -w /nix/var/nix/db ] || export NIX_REMOTE="${NIX_REMOTE:-local}"; }
