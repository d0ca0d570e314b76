# Lists the failed units.
# uses: say.sh excuses.sh timerjobs.sh containers.sh users.sh filter.sh
# optional: states - set by look in steady.sh
# global: failed_list - set by list_failed

# list_failed: sets $failed_list to the failed units, one a line, with those that wait for their next restart after a failure, and the
# jobs that a timer has started again after one, those inside containers, and users' services that a deploy has broken.
# When systemd doesn't list them, it fails and puts the reason there, so that this doesn't pass for "none". It doesn't ask systemd again when look has just done so.
list_failed() {
    local listed
    ask_containers
    if [ -n "${states:-}" ]; then
        listed=$(exec_with_input "$states" sed -nE -e '/ ActiveState=failed/s/ .*/ - failed/p' \
            -e '/ SubState=auto-restart/{/ Result=/s/ .*/ - failed/p;}' -e '/^[^ ]*[.]timer .*SubState=running/s/ .*/ - active/p')
    elif ! listed=$(exec timeout 30 systemctl --state=failed,auto-restart,running --plain --no-legend --no-pager --full list-units 2>/dev/null); then
        # The second call is for the message alone: in the list it would pass for units.
        listed=$(timeout 30 systemctl --state=failed --no-legend --no-pager list-units 2>&1 >/dev/null)
        failed_list=${listed:-systemctl gave no answer within 30 s}
        return 1
    fi
    failed_list=
    if has_suspects "$listed"; then failed_list=$(printf '%s\n' "$listed" | choose_failed); fi
    return 0
}

# has_suspects LISTED: whether choose_failed may find anything. On most hosts it won't.
has_suspects() {
    case $1 in *failed* | *activating* | *.timer*) return 0 ;; esac
    [ -n "$failed_inside" ] || find_users_note
}

# choose_failed: reads the failed, pausing and running units as systemctl lists them, and prints the names for list_failed.
choose_failed() {
    local unit active
    set --
    while read -r unit _ active _; do
        case $active,$unit in
        active,*.timer) set -- "$@" "$unit" ;;
        failed,*) printf '%s\n' "$unit" ;;
        activating,*) [ "$(timeout 10 systemctl -P Result show "$unit")" = success ] || printf '%s\n' "$unit" ;;
        esac
    done
    failed_timer_jobs "$@"
    [ -z "$failed_inside" ] || printf '%s\n' "$failed_inside"
    ask_users broken
}

# failed_units: prints what list_failed finds, and fails like it.
failed_units() {
    local status=0
    list_failed || status=1
    [ -z "$failed_list" ] || printf '%s\n' "$failed_list"
    return $status
}

# failures: prints the failed units as facts.
failures() {
    local unit
    if list_failed; then
        say units-read yes
        explain_containers
        [ -n "$failed_list" ] || return 0
        printf '%s\n' "$failed_list" | while read -r unit; do say failed "$unit"; done
        # shellcheck disable=SC2086 # a list of names
        explain_failures $failed_list
    else
        say units-error "$(printf '%s' "$failed_list" | head -n 1)"
    fi
}
