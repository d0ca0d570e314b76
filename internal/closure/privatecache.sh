# How the scripts of a copy run Nix.
# uses: probe/store.sh
# global: scratch - set by private_cache

# private_cache: has Nix keep what it learns from caches in the folder $scratch, which goes when the script ends.
private_cache() {
    scratch=$(exec mktemp -d /run/deploy-ssh-copy.$$.XXXXXXXX 2>/dev/null) || scratch=$(mktemp -d) || exit
    trap 'rm -rf "$scratch"' EXIT
    # Not every shell runs that trap after a signal. Without TERM: see attended.
    trap 'exit 1' HUP PIPE
    export XDG_CACHE_HOME="$scratch"
    choose_store
}
