# Functions that stop services, and start again whatever has stopped with them.
# input: state - a folder in /run, which outlasts a killed deploy

# A lost connection must not keep us from cleaning up.
say() { printf '%s\n' "$*" || :; }

fail() {
    say "$*" >&2
    exit 1
}

unit_property() { systemctl show --value --property="$2" -- "$1"; }

# is_running UNIT: a job that is under way, such as a backup, doesn't count, because a start would run it again.
is_running() {
    case $(unit_property "$1" ActiveState) in
    active | reloading | refreshing) ;;
    activating) [ "$(unit_property "$1" Type)" != oneshot ] ;;
    *) return 1 ;;
    esac
}

# with_dependents UNIT...: prints them, all that systemd stops with them, and the sockets and timers that would start any of these.
with_dependents() {
    local seen=' ' others
    while [ $# -gt 0 ]; do
        case $seen in *" $1 "*) ;; *)
            seen="$seen$1 "
            # systemctl quotes a name with a backslash.
            others=$(unit_property "$1" RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo,TriggeredBy | sed 's/"//g; s/\\\\/\\/g') || return
            # shellcheck disable=SC2086 # a list of units
            set -- "$@" $others
            ;;
        esac
        shift
    done
    printf '%s\n' "$seen"
}

# stop_services UNIT...: notes what runs before it stops anything, and keeps what a killed deploy has noted.
stop_services() {
    local all unit
    all=$(with_dependents "$@")
    mkdir -p "$state"
    for unit in $all; do
        if is_running "$unit"; then printf '%s\n' "$unit" >>"$state/stopped"; fi
    done
    say "stopping${all% }"
    # shellcheck disable=SC2086 # a list of units
    systemctl stop -- $all
}

# start_again: starts the noted units that the host still has, and then forgets them.
start_again() {
    local unit
    set --
    if [ -e "$state/stopped" ]; then
        # shellcheck disable=SC2013 # a list of units
        for unit in $(sort -u "$state/stopped"); do
            if [ "$(unit_property "$unit" CanStart)" = yes ] && ! is_running "$unit"; then set -- "$@" "$unit"; fi
        done
    fi
    if [ $# -gt 0 ]; then
        say "starting $*"
        # Earlier tries may have used up a unit's starts. This fails for one that systemd has unloaded.
        systemctl reset-failed -- "$@" 2>/dev/null || :
        systemctl start -- "$@" || return
    fi
    rm -rf "$state"
}
