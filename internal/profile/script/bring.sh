# Sets a profile's link and activates a generation.
#
# uses: link.sh
# uses: probe/store.sh remote/command/become.sh
# optional: kind - see nodemap.ProfileKind
# optional: login - the login user
# optional: backup - the extension with which home-manager keeps files that are in its way; empty to fail instead
# global: activation - the map's script, until recall replaces it

# recall PACKAGE: takes the activation that has brought an earlier generation, if the host still has all that it names.
recall() {
    local named
    notes_of "$1"
    [ -r "$script_file" ] || return 0
    # shellcheck disable=SC2013 # no store path has a blank
    for named in $(grep -Eo '/nix/store/[0-9a-z]{32}-[0-9A-Za-z+._=-]*[0-9A-Za-z+_=-]' "$script_file"); do
        [ -e "$named" ] || return 0
    done
    activation=$(cat "$script_file") activation=${activation%.}
}

# set_link OPTION VALUE: runs in a subshell, so that the activation keeps the login's NIX_REMOTE.
set_link() (choose_store && nix-env -p "$link" "$@")

# driver_of FOLDER: prints 1 if a generation of home-manager can leave the link to its caller, and otherwise 0.
driver_of() {
    if [ -r "$1/gen-version" ] && [ "$(cat "$1/gen-version")" -ge 1 ]; then echo 1; else echo 0; fi
}

activate_home() {
    if [ "$(driver_of "$1")" = 1 ]; then "$1/activate" --driver-version 1; else "$1/activate"; fi
}

# restore_link PACKAGE GENERATION: leads the link back to the package, which has that number, or 0 if the link wasn't set. With
# its old driver, home-manager points the link at what it has activated: a specialisation, or the inside of deploy-rs's wrapper.
# shellcheck disable=SC3013 # every sh knows -ef
restore_link() {
    local activated
    present
    [ "$holds" != "$1" ] || return 0
    if [ "$2" = 0 ]; then
        set_link --set "$1"
    elif [ "$generation" -gt "$2" ]; then
        for activated in "$1" "$1"/specialisation/*; do
            [ "$activated/activate" -ef "$link/activate" ] || continue
            set_link --switch-generation "$2" && rm -f "$link-$generation-link"
            return
        done
    fi
}

# bring PACKAGE GENERATION: sets the link and activates. GENERATION is the package's number, or 0 for a new one. A home keeps
# the specialisation $special.
# shellcheck disable=SC2016,SC2154,SC3013 # the variables at the top; the name of a script; every sh knows -ef
bring() {
    local variant
    [ "$2" = 0 ] || recall "$1"
    # This is all that `home-manager switch -b` does. A custom profile may wrap a home, so it gets the variable too.
    [ -z "$backup" ] || export HOME_MANAGER_BACKUP_EXT="$backup"
    if [ -e "$1/deploy-rs-activate" ]; then
        export TEST=0
    elif [ -n "$current" ] && [ "$activation" = '"$PROFILE/deploy-rs-activate"' ]; then
        activation= # home-manager or darwin-rebuild has made this generation, without deploy-rs's script
    fi
    # The old driver sets the link itself, after its checks.
    generation=0 variant=$(variant_of "$1")
    if [ "$2" != 0 ]; then
        set_link --switch-generation "$2" && present || return
    elif [ "$kind,$activation" != home-manager, ] || [ "$(driver_of "$1")" = 1 ] || [ "$variant" != "$1" ]; then
        set_link --set "$1" && present || return
    fi
    case $kind,$activation in
    custom,) ;;
    home-manager,) activate_home "$variant" && restore_link "$1" "$generation" ;;
    darwin,)
        # Until 2025 a part ran as an ordinary user (nix-darwin's darwin-rebuild.sh).
        if [ -x "$1/activate-user" ] && ! grep -q '^# nix-darwin: deprecated$' "$1/activate-user"; then
            (become 0 "$login" '' "$1/activate-user") || return
        fi
        "$1/activate"
        ;;
    *)
        [ ! -d "$link" ] || cd "$link" || return
        PROFILE=$link DRY_ACTIVATE=0 BOOT=0 /bin/sh -e -c "$activation" || return
        [ "$kind" = home-manager ] || return 0
        # A script that has chosen a specialisation itself is left alone.
        if [ "$variant" != "$1" ] && [ "$1/activate" -ef "$current/activate" ]; then activate_home "$variant" || return; fi
        restore_link "$1" "$generation"
        ;;
    esac
}
