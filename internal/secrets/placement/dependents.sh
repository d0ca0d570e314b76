# Follows the dependencies between units. LINES are "UNIT STATE RUN", as describe_uses prints them.
# uses: uses.sh
# global: runs - a pattern for the states of running units

runs='active|activating|reloading|restarting'

# has LIST WORD: whether the list has this word.
has() { case " $1 " in *" $2 "*) ;; *) return 1 ;; esac; }

# names_of LINES [STATES]: prints the units of lines "UNIT STATE RUN", or those whose state matches the pattern.
names_of() { [ -z "$1" ] || printf '%s\n' "$1" | sed -nE "/ (${2:-.})/s/ .*//p"; }

# without LINES UNITS: prints the lines about other units.
without() { printf '%s\n' "$1" | UNITS=" $2 " awk '!index(ENVIRON["UNITS"], " " $1 " ")'; }

# related PROPERTIES UNIT...: prints the units that these properties name. systemctl quotes a name with a backslash.
related() {
    local properties="$1" named
    shift
    named=$(timeout 30 systemctl -P "$properties" show -- "$@") || {
        echo "systemd does not name the dependencies of $*" >&2
        return 1
    }
    case $named in
    *\\*) printf '%s\n' "$named" | sed 's/"//g; s/\\\\/\\/g' ;;
    *) printf '%s\n' "$named" ;;
    esac
}

# dependents STATES UNIT...: prints "UNIT STATE -" for those that systemd stops with these, also by way of others. It passes only
# through units whose state matches the pattern STATES.
dependents() {
    local pattern="$1" known needy unit
    shift
    known=$*
    while [ $# -gt 0 ]; do
        needy=$(related RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo "$@") || return
        set --
        for unit in $needy; do
            # Every service requires these targets, and nobody can start the other kinds.
            case $unit in sysinit.target | basic.target | *.scope | *.slice | *.device) continue ;; esac
            has "$known" "$unit" || { known="$known $unit" && set -- "$@" "$unit"; }
        done
        [ $# -gt 0 ] || break
        needy=$(describe_uses "$@") || return
        printf '%s\n' "$needy" | grep -E " ($pattern)" | sed 's/[^ ]*$/-/'
        # shellcheck disable=SC2046 # a list of names
        set -- $(names_of "$needy" "$pattern")
    done
}

# is_wanted UNIT: whether an active unit pulls it in; ends the shell if systemd doesn't say. multi-user.target counts in any
# state, because a unit that fails can take it down.
is_wanted() {
    local wishes
    wishes=$(related WantedBy,RequiredBy,BoundBy,UpheldBy "$1") || exit
    # shellcheck disable=SC2086 # a list of names
    wishes=$(describe_uses $wishes) || exit
    printf '%s\n' "$1 " "$wishes" | grep -qE "^multi-user[.]target | ($runs)"
}

# wanted_beside LINES MORE: prints the lines of MORE whose units are wanted, and not among those of LINES.
wanted_beside() {
    local listed unit rest
    listed=$(names_of "$1" | tr '\n' ' ')
    [ -z "$2" ] || printf '%s\n' "$2" | while read -r unit rest; do
        has "$listed" "$unit" || ! is_wanted "$unit" || printf '%s %s\n' "$unit" "$rest"
    done
}

# wanted_dependents LINES: prints the wanted dependents of these units that run or are skipped, or that are down with one of
# them. A failed restart leaves the first kind down, and a good one doesn't start the second.
wanted_dependents() {
    local needy
    # shellcheck disable=SC2046 # lists of names
    needy=$(dependents "$runs|skipped" $(names_of "$1") && dependents inactive $(names_of "$1" 'failed|skipped|inactive')) || return
    wanted_beside "$1" "$needy"
}
