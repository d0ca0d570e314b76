# Prints what host/started.go needs to tell which units have been started since an activation began.
# uses: journal.sh properties.sh quiet.sh say.sh filter.sh
# optional: states - set by look in steady.sh

# say_events RUN.began UNIT...: prints the last events of each unit since that link was made.
say_events() {
    local link="$1" began unit events
    shift
    [ $# != 0 ] && began=$(stat -c %Y "$link" 2>/dev/null) || return 0
    for unit; do
        # shellcheck disable=SC2086 # a list of arguments
        events=$(logged 1440 --since="@$began" $event_query $job_failure_message "UNIT=$unit" | sed -n 's/^MESSAGE_ID=//p' | tail -n 20)
        say events "$unit $events"
        case $events in *"${start_message#*=}"*) ;; *) say_last_start "$unit" "${link%.began}.before" ;; esac
    done
}

# say_last_start UNIT FILE: asks systemd about a unit whose starts the journal lacks. It adds the time in milliseconds with which FILE
# begins, and that of the unit's last failure.
say_last_start() {
    local began entry failed_at
    read -r began <"$2" || return 0
    say_properties last-start ActiveState,Result,InactiveExitTimestampMonotonic "$1"
    entry=$(last_failure "$1") || return 0
    failed_at=$(printf '%s\n' "$entry" | sed -n 's/^__MONOTONIC_TIMESTAMP=//p')
    say start-times "$1 $began ${failed_at:-0}"
} 2>/dev/null

# named_by_switch LOG: prints the units that the switch has seen fail, or could not start.
named_by_switch() {
    sed -nE -e '/^warning: the following units failed: /{s///;s/,/ /g;p;}' -e 's/^Failed to (re)?start ([^ :]+).*/\2/p' "$1"
}

# exec_stopped_by_switch LOG START: prints the services that a switch has stopped before the activation. Its part of the log follows
# the first START bytes.
exec_stopped_by_switch() {
    LC_ALL=C exec awk -F ', ' -v start="$2" '
        { earlier = start - position; position += length($0) + 1 }
        earlier > 0 { $0 = substr($0, earlier + 1) }
        sub(/^stopping the following units: /, "") { for (i = 1; i <= NF; i++) if ($i ~ /[.]service$/) print $i }' "$1"
}

# say_new_runs FILE: describes the units that were active in the file's lines of read_states, and that are now with another start.
say_new_runs() (
    exec_with_input "${states:-}" awk '
        !/ ActiveState=active / || !match($0, / InvocationID=[^ ]*/) { next }
        { run = substr($0, RSTART, RLENGTH) }
        !now { before[$1] = run; next }
        $1 in before && before[$1] != run {
            line = $1
            for (i = 2; i <= NF; i++) {
                if ($i ~ /=/) is_asked = $i ~ /^(NRestarts|Transient|TriggeredBy)=/
                if (is_asked) line = line " " $i
            }
            print "new-run", line
        }' "$1" now=1 - 2>/dev/null
)
