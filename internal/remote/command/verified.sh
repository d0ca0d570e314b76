# Nix unpacks a download before it checks the hash. So a cache that stalls leaves files of its choice under the name
# of a store path, and only the store's database tells them from the real ones.
# uses: probe/store.sh util/standin/timeout.sh

# unverified PATH...: prints those that exist, but that the store doesn't vouch for. Fails with the reason if the store
# gives no answer: a guess would change what a check or a guard says.
unverified() {
    local unsure unanswered
    for unsure; do
        shift
        # A link can lead nowhere for us, and through /proc/self somewhere for the command.
        if [ -e "$unsure" ] || [ -L "$unsure" ]; then set -- "$@" "$unsure"; fi
    done
    [ $# -gt 0 ] || return 0
    # The login or nix.conf can name another store than the one whose files a command runs.
    { unanswered=$(unset NIX_REMOTE && choose_store && timeout 60 nix-store --store "${NIX_REMOTE:-auto}" --check-validity --print-invalid "$@" 2>&1 >&6); } 6>&1 && return 0
    printf "asking the host's store about %s: %s\n" "$1" "${unanswered:-nix-store failed without a message, or took 60 s}" >&2
    return 1
}

# hide_unverified_system: lets DEPLOY_SYSTEM lead nowhere if it is such a path.
# shellcheck disable=SC3013 # every sh knows -ef
hide_unverified_system() {
    local debris
    [ ! "$DEPLOY_SYSTEM" -ef /run/current-system ] || return 0
    debris=$(unverified "$DEPLOY_SYSTEM") || return
    [ -z "$debris" ] || DEPLOY_SYSTEM=/dev/null$DEPLOY_SYSTEM
}
