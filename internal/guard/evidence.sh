# Judges what an action has done to our login, from the descriptions of needs.sh. Each function takes the action's files without
# their endings; give.sh lists those.
#
# uses: needs.sh
# input: dir - the guard's folder

# harm_between BEFORE AFTER: prints the facts that our login had and has lost, and the obstacles that are new.
harm_between() {
    awk -F '\t' '
        $1 == "unread" { unread[$2] }
        FILENAME == ARGV[1] { before[$0] = $2; next }
        { after[$0] = $2 }
        END {
            for (fact in before) if (fact ~ /^has/ && !(fact in after) && !(before[fact] in unread)) print fact
            for (fact in after) if (fact ~ /^bad/ && !(fact in before) && !(after[fact] in unread)) print fact
        }' "$1" "$2" | sort
}

# read_present: describes the host as it is now, for lasting_harm and is_still_damaged.
read_present() { describe_needs >"$dir/actions/present"; }

# lasting_harm ACTION: prints the subjects that the action has changed, and that are still so.
lasting_harm() {
    harm_between "$1.before" "$dir/actions/present" >"$dir/actions/harm"
    harm_between "$1.before" "$1.after" | grep -xF -f "$dir/actions/harm" | cut -f 2 | sort -u
}

# ended_units ACTION: prints "UNIT INVOCATION" for each unit that ran before the action, and has stopped or restarted during it.
ended_units() { grep ^run "$1.before" | grep -vxF -f "$1.after" | cut -f 2,3; }

# is_carrier ACTION UNIT
is_carrier() {
    local pattern
    while read -r pattern; do
        # shellcheck disable=SC2254 # it is a pattern
        case $2 in $pattern) return 0 ;; esac
    done <"$1.carriers"
    return 1
}

# has_ended_by_itself INVOCATION: whether systemd has logged its end, but no request to stop it. A tunnel to the deployer's own
# machine ends like that when the deployer goes offline. The ids are those of systemd's sd-messages.h.
has_ended_by_itself() {
    local stopping=de5b426a63be47a7b6ac3eaac82e2f6f exited=98e322203f7a4ed290d09fe03c09fe15 restarts=5eb03494b6584870a536b337290809b3
    case $(timeout 10 journalctl -b -q -o cat --output-fields=MESSAGE_ID _PID=1 "INVOCATION_ID=$1" 2>/dev/null) in
    *$stopping*) false ;;
    *$exited* | *$restarts*) ;;
    *) false ;;
    esac
}

# stopped_carriers ACTION: prints the carriers that the action has stopped or restarted.
stopped_carriers() {
    local invocation unit
    ended_units "$1" | while read -r unit invocation; do
        if is_carrier "$1" "$unit" && ! has_ended_by_itself "$invocation" </dev/null; then printf '%s\n' "$unit"; fi
    done
}

# named_carriers ACTION: prints the words with which the action names a carrier.
named_carriers() { grep -xF -f "$1.names" "$1.words" | grep . | sort -u; }

# has_begun ACTION: the deployer may have gone between giving us a step and starting it. The host notes a step before it acts.
has_begun() { [ ! -s "$1.noted" ] || grep -qsxF -f "$1.noted" /nix/var/deploy-ssh/steps; }

# evidence_against ACTION HUNG_UP: prints what the action has done that can cut the host off, or nothing. HUNG_UP is yes if the
# connection was closed from another machine. The end of sshd or of a carrier can look the same.
evidence_against() {
    local carriers harm named
    has_begun "$1" || return 0
    carriers=$(stopped_carriers "$1") harm=$(lasting_harm "$1") named=$(named_carriers "$1")
    if [ -n "$carriers" ]; then
        echo "stopped or restarted $(joined "$carriers"), which carried the connection"
    elif [ "$2" = yes ] && ! printf '%s\n' "$harm" | grep -qx 'the network or sshd'; then
        return 0
    elif [ -n "$harm" ]; then
        echo "changed $(joined "$harm")"
    elif [ -n "$named" ]; then
        echo "used $(joined "$named"), on which the connection depends"
    fi
}

joined() { printf '%s\n' "$1" | awk 'NR <= 3 { printf "%s%s", (NR > 1 ? ", " : ""), $0 }'; }

# has_restarted_carrier ACTION: whether one has started again since before the action. It has then read what earlier actions and
# new secrets have left for it.
has_restarted_carrier() {
    local invocation latest unit
    grep ^run "$1.before" | while read -r _ unit invocation; do
        is_carrier "$1" "$unit" || continue
        latest=$(timeout 10 systemctl -P InvocationID show -- "$unit" </dev/null)
        [ -z "$latest" ] || [ "$latest" = "$invocation" ] || echo "$unit"
    done | grep -q .
}

# may_have_reloaded_carrier ACTION: whether it names one, and has stopped none.
may_have_reloaded_carrier() { [ -n "$(named_carriers "$1")" ] && [ -z "$(stopped_carriers "$1")" ]; }

# is_still_damaged ACTION: whether the host lacks something that it had before the action, or a carrier is down or has lost its sockets.
is_still_damaged() {
    local kind unit
    read_present
    [ -z "$(harm_between "$1.before" "$dir/actions/present")" ] || return 0
    { grep ^run "$1.before"; grep ^socket "$1.before" | grep -vxF -f "$dir/actions/present"; } | while read -r kind unit _; do
        is_carrier "$1" "$unit" || continue
        case $kind,$unit in
        socket,*) echo "$unit" ;;
        *.service) [ -L "/run/systemd/units/invocation:$unit" ] || echo "$unit" ;;
        esac
    done | grep -q .
}
