# Prints facts about units and their dependents; see restarts.Graph.
# uses: states.sh probe/say.sh
# global: followed to_describe - the units whose properties and whose states say_graph prints
# global: unread_units - those of $followed whose properties come next

# has LIST WORD: whether the list has this word.
has() { case " $1 " in *" $2 "*) ;; *) return 1 ;; esac; }

# show_units OPTION PROPERTIES UNIT...: is systemctl show, without the quotes that it puts around a name with a backslash.
show_units() {
    local option="$1" properties="$2" shown
    shift 2
    shown=$(exec timeout 60 systemctl "$option" "$properties" show -- "$@") || {
        echo "systemd does not name the dependencies of $*" >&2
        return 1
    }
    case $shown in
    *\\*) printf '%s\n' "$shown" | sed 's/"//g; s/\\\\/\\/g' ;;
    *) printf '%s\n' "$shown" ;;
    esac
}

# say_states LABEL UNIT...: prints "LABEL-state UNIT STATE RUN" for each.
say_states() {
    local label="$1" lines line
    shift
    lines=$(describe_uses "$@") || return
    [ -z "$lines" ] || while read -r line; do say "$label-state" "$line"; done <<END
$lines
END
}

# say_graph LABEL UNIT...: prints "LABEL-property UNIT KEY VALUE" for these units, and for all that stop with them or trigger them.
# The states of those, and of the units that want them, come last, so that they are as fresh as can be.
# shellcheck disable=SC2086 # lists of names
say_graph() {
    local label="$1" unit
    shift
    followed='' to_describe='' unread_units=''
    for unit; do follow_unit "$unit"; done
    while [ -n "$unread_units" ]; do say_dependencies "$label" $unread_units || return; done
    say_states "$label" $to_describe
}

# say_dependencies LABEL UNIT...: also notes the units that these name. An empty line separates two units that systemctl shows.
say_dependencies() {
    local label="$1" shown key value unit
    shift
    unread_units=''
    shown=$(show_units -p Id,SubState,Restart,After,RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo,TriggeredBy,WantedBy,UpheldBy "$@") || return
    while IFS='=' read -r key value; do
        [ -z "$value" ] || say "$label-property" "$1 $key $value"
        case $key in
        '') shift ;;
        Id | SubState | Restart | After) ;;
        WantedBy | UpheldBy) for unit in $value; do describe_unit "$unit"; done ;;
        *) for unit in $value; do follow_dependent "$unit"; done ;;
        esac
    done <<END
$shown
END
}

describe_unit() { has "$to_describe" "$1" || to_describe="$to_describe $1"; }

follow_unit() {
    describe_unit "$1"
    has "$followed" "$1" || followed="$followed $1" unread_units="$unread_units $1"
}

# follow_dependent UNIT: every service requires the early targets, and systemd takes seconds to describe them all.
follow_dependent() { case $1 in sysinit.target | basic.target | *.slice) describe_unit "$1" ;; *) follow_unit "$1" ;; esac; }
