# Reports a switch that is running or was interrupted.
# uses: say.sh lock.sh switchjobs.sh

# switches: prints who has the switch's lock, as "lock-holder WHO". Unless that is a switch, it prints the
# lists that an interrupted switch has left in /run/nixos, each as "list NAME"; a switch that still
# runs has such lists, too. This is one answer, so that a switch which ends between two questions
# doesn't pass for one that left nothing.
switches() {
    local holder='' lists list type unit
    if lock_is_held; then holder=$(describe_holder); fi
    # A switch can begin after its lock was checked and before its lists were.
    for _ in 1 2; do
        lists=
        for list in start-list restart-list reload-list; do
            [ -s "/run/nixos/$list" ] && lists="$lists $list"
        done
        [ -n "$lists" ] || break
        holder=$(switching) && may_be_a_switch && lists= && break
    done
    [ -z "$holder" ] || say lock-holder "$holder"
    for list in $lists; do say list "$list"; done
    ! switch_is_unfinished || switch_jobs running | head -n 20 | while read -r _ type unit; do say switch-job "$type of $unit"; done
}
