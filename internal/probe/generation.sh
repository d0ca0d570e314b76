# Guesses the target of a rollback.
# uses: say.sh systems.sh observe.sh
# global: chosen - set by examine_generation

# examine_generation N SYSTEM: sets $chosen to the system that the probe of a rollback is about, and prints it. That is SYSTEM
# or, if that is empty, generation N. For 0 it is the likely target, the newest generation up to the present one that doesn't
# run. This guess only saves a round trip: the deployer chooses the target, and asks again if it is another system.
examine_generation() {
    local profile=/nix/var/nix/profiles/system best="$1" present link n
    chosen=$2
    if [ -z "$chosen" ] && [ "$best" = 0 ]; then
        present=$(readlink $profile) present=${present##*system-} present=${present%-link}
        for link in "$profile"-*-link; do
            n=${link##*system-} n=${n%-link}
            case $n in '' | *[!0-9]*) continue ;; esac
            [ "$n" -le "${present:-0}" ] && [ "$n" -gt "$best" ] && ! leads_to "$link" /run/current-system && best=$n
        done
    fi
    [ -n "$chosen" ] || [ ! -L "$profile-$best-link" ] || chosen=$(system_of "$profile-$best-link")
    [ -z "$chosen" ] || { say chosen "$chosen" && compatibility "$chosen" chosen-; }
}
