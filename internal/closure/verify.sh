# Prints the leftovers in some closures whose files don't match the hash that the store has for them.
# uses: leftovers.sh probe/store.sh
# input: roots - the paths that lead to these closures
# input: toplevel - the system among them, or nothing
# optional: builds - 1 if the roots are derivations that this host will build
# global: intact_inputs - lists the inputs of builds that were verified in this boot; they are never in use, and can be gigabytes
intact_inputs=/run/deploy-ssh-copy.intact

verify() {
    local closure suspects path groups group
    # Only root keeps records of what is in use or intact. Without them, every deploy would read all of those files.
    if [ -w /nix/var/nix/gcroots ]; then
        closure=$(closure_of "$roots") || return
    elif ! will_build; then
        closure=$(closure_of "$toplevel") || return
    fi

    suspects=$(leftovers "${closure:-}") || return
    [ ! -r $intact_inputs ] || suspects=$(without "$suspects" "$(cat $intact_inputs)") || return
    if [ -d "$marks" ]; then
        for path in $(without "${closure:-}" "$suspects"); do
            [ ! -e "$marks/${path##*/}" ] || suspects="$suspects $path"
        done
    fi
    [ -n "$suspects" ] || return 0

    # shellcheck disable=SC2086 # a list of paths
    groups=$(printf '%s\n' $suspects | xargs -n 128) || return
    # shellcheck disable=SC2086 # a list of paths
    printf '%s\n' "$groups" | while read -r group; do say_damaged $group; done
    rmdir "$marks" 2>/dev/null || :
}

will_build() { [ "${builds:-0}" = 1 ]; }

# closure_of PATHS: for a build, that includes the outputs which the host has. Nix may not find those of a damaged derivation.
# shellcheck disable=SC2086 # a list of paths
closure_of() {
    [ -n "$1" ] || return 0
    { will_build && nix-store -qR --include-outputs $1 2>/dev/null; } || nix-store -qR $1
}

# say_damaged PATH...: Nix stops at a path that it can't read. So if the group fails, each of its paths is verified alone.
say_damaged() {
    local all_intact=no path
    if nix-store --verify-path "$@" 2>/dev/null; then all_intact=yes; fi
    for path; do
        if [ $all_intact = yes ] || nix-store --verify-path "$path" 2>/dev/null; then
            [ ! -e "$marks/${path##*/}" ] || rm -f "$marks/${path##*/}"
            if will_build; then printf '%s\n' "$path" 2>/dev/null >>$intact_inputs; fi
        else
            mkdir -p "$marks" 2>/dev/null && touch "$marks/${path##*/}" 2>/dev/null
            echo "$path"
        fi
    done
}

set -f
choose_store
verify
