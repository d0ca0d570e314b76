# Reads the states of units, and compares them with those before an activation.
# uses: say.sh journal.sh stopped.sh steady.sh excuses.sh users.sh notes.sh filter.sh
# optional: scope recent - which units to describe; see read_states
# optional: still_starting - set by secondstart.sh
# optional: journal_is_quiet - set by read_lives
# optional: log - the file with the switch's output
# global: states unread - set by read_states
# global: stirred - set by find_stirred

# read_states WHICH: sets $states to the units that systemd has loaded, one a line: a name and KEY=VALUE pairs, without empty
# ones. When systemd doesn't list them, it fails, and sets $unread to the reason.
#
# Describing a unit takes systemd as long as listing them all. So most units have only what the list says. WHICH names
# those that are described:
#   recent    services that have just started or reloaded (or in the last $recent minutes), or that start or stop now, and units that wait for their start
#   changed   also what an activation may have touched since the note of baseline, see choose_units
#   all       each unit
read_states() {
    local note=/dev/null systems='' links listed chosen names described='' needy='' unit
    states=
    if [ "$1" = changed ] && [ -r "$baseline_note" ]; then
        note=$baseline_note
        read -r systems <"$note"
        systems="${systems%% *}/etc/systemd/system/ ${systems##* }/etc/systemd/system/"
    fi
    # For its journal, systemd keeps a link from each running unit to the id of its start.
    # shellcheck disable=SC2086 # a list of folders
    links=$(exec find -H /run/systemd/units $systems -maxdepth 2 -name 'invocation:*' -mmin "-${recent:-0.2}" -printf 'new %f %l\n' -o \
        -name 'invocation:*' -printf 'run %f %l\n' -o -type l -printf 'file %P %l\n' -o -type f -printf 'file %P %i\n' 2>/dev/null)
    find_stirred
    # The second call is for the message, which in the list would pass for units.
    if ! listed=$(exec_list_units 2>/dev/null) && ! listed=$(exec_list_units 2>&1); then
        unread=${listed:-systemctl gave no answer within 60 s}
        return 1
    fi
    # Without awk, all units are described.
    chosen=$(exec_with_input "$links$newline$stirred${newline}list follows$newline$listed" \
        env WHICH="$1" NOTE="$note" LOG="${log:-/dev/null}" awk "$choose_units") ||
        chosen=$(printf '%s\n' "$listed" | sed 's/ .*//' | tr '\n' ' ')
    # Bash takes a tenth of a second to cut a text of this length at a pattern.
    read -r names <<END || { unread='the shell could not keep the list of units; is /tmp full?' && return 1; }
$chosen
END
    # shellcheck disable=SC2086 # a list of names
    if [ -n "$names" ] && ! described=$(exec_describe_states $names); then
        unread=${described:-systemctl gave no answer within 60 s}
        return 1
    fi
    # What needs a service that was away for a moment can fail because of that.
    [ -z "$described" ] || for unit in $(exec_with_input "$described" sed -nE 's/^(Wanted|Required|Bound|Upheld)By=(.*[.]service.*)/\2/p'); do
        case " $names $needy " in *" $unit "*) continue ;; esac
        case $unit in *.service) needy="$needy $unit" ;; esac
    done
    # shellcheck disable=SC2086 # a list of names
    [ -z "$needy" ] || described="$described$newline$newline$(exec_describe_states $needy)"
    # An empty line separates two units that systemctl shows.
    states=$(exec_with_input "$chosen${described:+$newline$described}" sed -E -e 1d -e 's/^=//;t' -e '/./{H;$!d;}' -e 'x;s/\n/ /g;s/$/ /' \
        -e 's/^(.*) Id=([^ ]+) /\2\1 /' -e ':a' -e 's/ [A-Za-z]+=(0|no|none|success)? / /;ta' -e '/ LoadState=not-found /d' -e 's/ $//') && return 0
    states='' unread='sed could not read the list of units'
    return 1
}

exec_list_units() { exec timeout 60 systemctl --all --plain --no-legend --no-pager --full list-units; }

# find_stirred: sets $stirred to the units that were reloaded, or restarted by systemd, a moment ago. Neither a reload nor a restart with
# RestartMode=direct renews a unit's link. The journal can lose lines, so those count, too, that await_steady has waited for.
find_stirred() {
    local unit
    stirred=
    for unit in ${awaited:-}; do stirred=$stirred$newline$unit; done
    [ -z "${lives:-}" ] || stirred=$stirred$newline$(exec_with_input "$lives" cut -d ' ' -f 1)
    [ "${journal_is_quiet:-}" = yes ] || stirred=$stirred$newline$(exec_logged_units 1 "$restart_message" "$reload_message")
}

# exec_describe_states UNIT...: prints what read_states says of these units, as systemctl does.
exec_describe_states() {
    exec_describe "Id,LoadState,ActiveState,SubState,Job,InvocationID,Before,WantedBy,RequiredBy,BoundBy,UpheldBy,TriggeredBy,Triggers,\
ConditionResult,ConditionTimestampMonotonic,ActiveEnterTimestampMonotonic,ActiveExitTimestampMonotonic,\
StateChangeTimestampMonotonic,Type,NotifyAccess,Result,\
NRestarts,RestartUSec,RestartUSecNext,Transient,RemainAfterExit,ReloadResult,ExecMainStartTimestampMonotonic,ExecMainExitTimestampMonotonic" "$@"
}

# exec_describe PROPERTIES UNIT...: becomes a systemctl that prints these properties of the units, if there are any.
exec_describe() {
    local properties="$1"
    shift
    [ $# != 0 ] || exit 0
    exec timeout 60 systemctl --all --property="$properties" show -- "$@" 2>&1
}

# choose_units is an awk program. It prints the names of the units to describe on one line, and a line for each of the
# others behind a =. It reads the note of baseline, the log of the switch, links and files, stirred units, and what systemctl lists.
# Of the units that don't run, these may be damaged: those that ran before, and those whose files the new system has
# changed. A running service without a link has started between our two looks. That is common in a crash loop, because our
# question wakes systemd, which then runs its timers that are due.
choose_units='
BEGIN {
    while ((getline line < ENVIRON["NOTE"]) > 0) if (split(line, word) > 1 && line ~ / ActiveState=/) {
        before[word[1]] = line ~ / ActiveState=inactive/ ? "inactive" : "ran"
        if (match(line, / InvocationID=[^ ]*/)) noted[word[1]] = substr(line, RSTART + 14, RLENGTH - 14)
    }
    while ((getline line < ENVIRON["LOG"]) > 0) 
        for (i = split(line, word, /[ ,]+/); i > 0; i--) if (word[i] ~ /[.]service$/) named[word[i]]
}
!NF { next }
!listing && $1 == "list" {
    listing = 1
    for (file in once) {
        split(file, word, SUBSEP)
        sub(/[.]d\/.*/, "", word[1]); sub(/.*\//, "", word[1])
        differs[word[1]]
    }
    next
}
!listing && $1 == "file" {
    if (($2, $3) in once) delete once[$2, $3]
    else once[$2, $3]
    next
}
!listing && NF == 1 { fresh[$1]; next }
!listing { unit = substr($2, 12); run[unit] = $3; if ($1 == "new") fresh[unit]; next }
$2 == "not-found" || $1 ~ /[.](device|scope|slice)$/ && $3 != "failed" { next }
{
    template = $1; sub(/@.*[.]/, "@.", template)
    if (ENVIRON["WHICH"] == "all" || $3 == "failed") chosen = 1 # What needs a failed unit may be down because of that.
    else if ($3 == "inactive" && $5 == "start") chosen = 1 # Its job waits.
    else if ($3 != "inactive") chosen = $1 ~ /[.]service$/ && ($3 != "active" || ($1 in fresh || !($1 in run)) && $1 !~ /^deploy-ssh-/ ||
        ENVIRON["WHICH"] == "changed" && ($1 in named || !($1 in run) || run[$1] != noted[$1]))
    else chosen = ENVIRON["WHICH"] == "changed" && (before[$1] != "inactive" || $1 in differs || template in differs)
    if (chosen) names = names " " $1
    else others = others "\n=" $1 " LoadState=" $2 " ActiveState=" $3 " SubState=" $4 ($1 in run ? " InvocationID=" run[$1] : "")
}
END { print names others }'

# idle_units is an awk program. It prints the units of read_states that don't simply run, and these units from the
# note of baseline, with those that did not run then. Only a note from before a reboot has the line about init.scope.
# The note doesn't say what wanted a unit that was down, because describing them all would slow every deploy. The old system's files do.
# An idle socket whose service is active also gets ServiceRuns=yes.
idle_units='
function wanted_before(unit, target,    file, line, found) {
    file = old_units target
    found = (getline line < (file ".wants/" unit)) >= 0 || (getline line < (file ".requires/" unit)) >= 0
    while (!found && (getline line < file) > 0) found = sub(/^(Wants|Requires)=/, " ", line) && index(line " ", " " unit " ")
    close(file); close(file ".wants/" unit); close(file ".requires/" unit)
    return found
}
{ idle = / ReloadResult=/ || !/ ActiveState=(active|activating|re)/ }
!noted && idle { print "unit", $0; now[$1] = $0 }
!noted && / ActiveState=active( |$)/ { active[$1] }
!noted && idle && $1 ~ /[.]socket$/ && match($0, / Triggers=[^ ]+/) { service[$1] = substr($0, RSTART + 10, RLENGTH - 10) }
noted && FNR == 1 { old_units = $1 "/etc/systemd/system/" }
noted && $0 == "init.scope ActiveState=active" { print "across-boot yes" }
noted && !idle && $1 ~ /[.]target$/ { reached[$1] }
noted && / ActiveState=/ && (idle || $1 in now) { names[++count] = $1; before[count] = $0 }
END {
    for (socket in service) if (service[socket] in active) print "unit", socket, "ServiceRuns=yes"
    for (n = 1; n <= count; n++) {
        is_undescribed = before[n] ~ / ActiveState=inactive SubState=dead$/
        for (i = is_undescribed ? split(now[names[n]], word, /[ =]/) : 0; i > 1; i--)
            if (word[i] in reached && wanted_before(names[n], word[i])) before[n] = before[n] " WantedBy=" word[i]
        print "unit-before", before[n]
    }
}'

# units [NOTE]: prints the units that don't run or whose reload failed, and how they were when baseline made its note.
units() {
    local unit troubled
    if [ -z "$states" ] && ! look "${scope:-changed}"; then
        say states-error "$(printf '%s' "$unread" | head -n 1)"
        return 1
    fi
    find_failing
    troubled="$failing ${still_starting:-}"
    for unit in $troubled; do say failed "$unit"; done
    say_retried
    [ -z "$exits" ] || printf '%s\n' "$exits" | sed -nE 's/(.*) (worker|exited|exited-early)$/worker \1/p'
    # A job that the switch has seen fail may run again by now.
    [ ! -s "${log:-}" ] || troubled="$troubled $(sed -n '/^warning: the following units failed: /{s///;s/,/ /g;p;}' "$log")"
    # shellcheck disable=SC2086 # a list of names
    explain_failures $troubled
    ask_users others
    (exec_with_input "$states" awk "$idle_units" - noted=1 "${1:-/dev/null}")
}

# deaf_sockets: prints the sockets that the switch could not restart, see restart_moved_sockets, and
# that nobody has restarted since.
deaf_sockets() {
    [ -r /run/deploy-ssh/deaf ] || return 0
    sort -u /run/deploy-ssh/deaf | while read -r unit run; do
        [ "$(timeout 10 systemctl -P InvocationID show "$unit")" = "$run" ] && say deaf "$unit"
    done
    return 0
}

# unit_changes: prints the same as units, and for comparison the units from before the activation.
# Without a note from before, as when another deploy has removed it, there is nothing to compare.
unit_changes() {
    has_noted_states || return 0
    units "$baseline_note" || return 0
    say_stops
    deaf_sockets
    say units-compared yes
}

has_noted_states() {
    local line
    [ ! -r "$baseline_note" ] || while read -r line; do
        case $line in *' ActiveState='*) return 0 ;; esac
    done <"$baseline_note"
    return 1
}

# has_ended UNIT: whether systemd says that the unit doesn't run. Waits ask again and again, so this first looks for the
# link that systemd keeps while a unit runs, which costs no process.
has_ended() {
    [ ! -L "/run/systemd/units/invocation:$1" ] || return 1
    case $(exec timeout 10 systemctl -P ActiveState show "$1" 2>/dev/null) in inactive | failed) ;; *) return 1 ;; esac
}
