# choose_generation N: sets $chosen to the system of a generation of the system profile, and prints
# the generation and the system. For 0 that is the newest generation, up to the present one, whose
# system doesn't run now. When the running system is not the profile's, as after a switch that was
# not finished, that is the profile's own. A specialisation counts as its base, unless the activation that led
# to it from the same generation has failed. If the last deploy has only replaced secrets and not ended well, the
# system that used the old ones is the one to go back to, although it runs.
choose_generation() {
    profile=/nix/var/nix/profiles/system
    running=$(readlink -f /run/current-system)
    if specialises "$running" $profile; then
        left=$running
        [ ! -r /run/deploy-ssh/failed-before ] || read -r left _ </run/deploy-ssh/failed-before
        if [ "$left" = "$running" ] || ! { leads_to "$(system_of $profile)" "$left" || specialises "$left" $profile; }; then
            running=$(system_of $profile)
        fi
    fi
    # shellcheck disable=SC2154 # observe.sh sets it
    if old_secrets && leads_to /run/current-system "$old_secrets"; then running=; fi
    present=$(readlink $profile) present=${present##*system-} present=${present%-link}
    best=0
    for link in "$profile"-*-link; do
        n=${link##*system-} n=${n%-link}
        case $n in '' | *[!0-9]*) continue ;; esac
        if [ "$1" -gt 0 ]; then
            [ "$n" = "$1" ] && best=$n
        elif [ "$n" -le "${present:-0}" ] && [ "$n" -gt "$best" ] && [ "$(system_of "$link")" != "$running" ]; then
            best=$n
        fi
    done
    [ "$best" -gt 0 ] && chosen=$(system_of "$profile-$best-link") && say chosen "$best $chosen" &&
        compatibility "$chosen" chosen-
}
