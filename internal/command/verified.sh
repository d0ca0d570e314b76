# Nix unpacks a download before it checks the hash. So a cache that stalls leaves files of its choice under the name
# of a store path, and only the store's database tells them from the real ones.

# unverified PATH...: prints those that exist, but that the store doesn't vouch for.
unverified() {
    for unsure; do
        shift
        [ ! -e "$unsure" ] || set -- "$@" "$unsure"
    done
    [ $# = 0 ] || timeout 60 nix-store --check-validity --print-invalid "$@" 2>/dev/null || printf '%s\n' "$@"
}

# hide_unverified_system: lets DEPLOY_SYSTEM lead nowhere if it is such a path.
# shellcheck disable=SC3013 # every sh knows -ef
hide_unverified_system() {
    [ "$DEPLOY_SYSTEM" -ef /run/current-system ] || [ -z "$(unverified "$DEPLOY_SYSTEM")" ] || DEPLOY_SYSTEM=/dev/null$DEPLOY_SYSTEM
}
