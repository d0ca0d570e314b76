# Judges what an action has done to our login, from the pictures before and after it. Each function takes the action's files without
# their endings; give.sh lists those.
#
# uses: loginpath/facts.sh loginpath/picture.sh
# input: dir - the guard's folder
# input: login_user - who must get in

# picture_host PICTURE ACTION: takes one of the path that our login had before the action.
picture_host() {
    take_picture "$1" "$login_user" "$2.before"
    note_fault "$1"
}

# picture_after ACTION: prints its name. Unless the guard has taken one, it is the picture before the next action.
picture_after() { if [ -e "$1.after" ]; then printf '%s\n' "$1.after"; else printf '%s\n' "${1%/*}/$((${1##*/} + 1)).before"; fi; }

# harm_in PICTURE ACTION: prints the facts that our login had before the action and lacks in the picture, and the obstacles that are new.
harm_in() {
    [ -s "$2.facts" ] || { list_facts "$2.before" "$2.before" >"$2.facts.new" && mv "$2.facts.new" "$2.facts"; }
    list_facts "$1" "$2.before" | awk -F '\t' '
        function is_read(subject,    word) { split(subject, word, " "); return !(word[1] in unread) && !((word[1] " " word[2]) in unread) }
        $1 == "unread" { unread[$2] }
        FILENAME == ARGV[1] { before[$0] = $2; next }
        { after[$0] = $2 }
        $1 == "bad" { is_blocked[$2] }
        END {
            for (fact in before) {
                is_needed = fact ~ /^has/ || fact ~ /^gate/ && before[fact] in is_blocked
                if (is_needed && !(fact in after) && is_read(before[fact])) print fact
            }
            for (fact in after) if (fact ~ /^bad/ && !(fact in before) && is_read(after[fact])) print fact
        }' "$2.facts" -
}

# lasting_harm ACTION: prints the subjects that the action has harmed, and that are still so in the picture "present".
lasting_harm() {
    harm_in "$(picture_after "$1")" "$1" >"$dir/actions/harm"
    [ ! -s "$dir/actions/harm" ] || harm_in "$dir/actions/present" "$1" | grep -xF -f "$dir/actions/harm" | cut -f 2 | sort -u
}

# ended_units ACTION: prints "UNIT INVOCATION" for each unit that ran before the action, and has stopped or restarted during it.
ended_units() { grep -vxF -f "$(picture_after "$1").units" "$1.before.units"; }

# is_carrier ACTION UNIT
is_carrier() { cut -f 1 "$1.carriers" | grep -qxF -- "$2"; }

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
    ended_units "$1" | grep -xF -f "$1.carriers" | while read -r unit invocation; do
        has_ended_by_itself "$invocation" </dev/null || printf '%s\n' "$unit"
    done
}

# cleared_carriers ACTION: prints those that have started again since before the action, and have then carried the deployer's
# traffic. actions.sh lists such invocations in the file "proven".
cleared_carriers() {
    cat "$(picture_after "$1").units" "$dir/actions/present.units" | grep -sxF -f "$dir/actions/proven" | grep -vxF -f "$1.carriers" | cut -f 1
}

# peers_have_worked ACTION: whether traffic has come with WireGuard's key, port and peer as the action has left them. A later step shows that too.
peers_have_worked() {
    local next="${1%/*}/$((${1##*/} + 1))"
    if [ -s "$next.noted" ] && has_begun "$next"; then return 0; fi
    [ -e "$1.proven-peers" ] && [ "$(cat "$1.proven-peers")" = "$(cat "$(picture_after "$1").peers")" ]
}

# touched_carriers ACTION: prints the lines of names.sh that apply to the action's command.
touched_carriers() { grep -xF -f "$1.names" "$1.uses" | grep . | sort -u; }

# has_begun ACTION: the deployer may have gone between giving us a step and starting it. The host notes a step before it acts.
has_begun() { [ ! -s "$1.noted" ] || grep -qsxF -f "$1.noted" /nix/var/deploy-ssh/steps; }

# evidence_against ACTION HUNG_UP: prints what the action has done that can cut the host off, or nothing. HUNG_UP is yes if the
# connection was closed from another machine. The end of sshd or of a carrier can look the same.
evidence_against() {
    local cleared harm stopped touched
    has_begun "$1" || return 0
    cleared=$(cleared_carriers "$1")
    stopped=$(stopped_carriers "$1" | grep -vxF -- "$cleared")
    touched=$(touched_carriers "$1" | grep -vxF -- "$(printf '%s\n' "$cleared" | sed 's/^/controls /')" | cut -d ' ' -f 2-)
    harm=$(lasting_harm "$1")
    # A WireGuard link that works after its restart may well have another key or port.
    if [ -n "$cleared" ] && peers_have_worked "$1"; then harm=$(printf '%s\n' "$harm" | grep -v '^peers '); fi
    if [ -n "$stopped" ]; then
        echo "stopped or restarted $(joined "$stopped"), which carried the connection"
    elif [ "$2" = yes ] && ! printf '%s\n' "$harm" | grep -qx fault; then
        return 0
    elif [ -n "$harm" ]; then
        echo "changed $(joined "$(harm_in_words "$harm")")"
    elif [ -n "$touched" ]; then
        echo "used $(joined "$touched"), on which the connection depends"
    fi
}

harm_in_words() { printf '%s\n' "$1" | while read -r kind name; do subject_in_words "$kind" "$name"; done | sort -u; }

joined() { printf '%s\n' "$1" | awk 'NR <= 3 { printf "%s%s", (NR > 1 ? ", " : ""), $0 }'; }

# has_restarted_carrier ACTION: whether one has started again since before the action. It has then read what earlier actions and
# new secrets have left for it.
has_restarted_carrier() {
    local invocation latest unit
    while read -r unit invocation; do
        latest=$(timeout 10 systemctl -P InvocationID show -- "$unit" </dev/null)
        [ -z "$latest" ] || [ "$latest" = "$invocation" ] || return 0
    done <"$1.carriers"
    return 1
}

# may_have_reloaded_carrier ACTION: whether its command touches one, and it has stopped none.
may_have_reloaded_carrier() { [ -n "$(touched_carriers "$1")" ] && [ -z "$(stopped_carriers "$1")" ]; }

# is_still_damaged ACTION: whether the host lacks something that it had before the action, or a carrier is down or has lost its sockets.
is_still_damaged() {
    local unit
    picture_host "$dir/actions/present" "$1"
    [ -z "$(harm_in "$dir/actions/present" "$1")" ] || return 0
    while read -r unit _; do
        case $unit in *.service) [ -L "/run/systemd/units/invocation:$unit" ] || return 0 ;; esac
        if grep -F "socket $unit " "$1.before.carriers" | grep -qvxF -f "$dir/actions/present.carriers"; then return 0; fi
    done <"$1.carriers"
    return 1
}
