# Finds out which units have been started since an activation began, whoever has started them.
# uses: journal.sh quiet.sh say.sh
# optional: states - set by look in steady.sh

# say_started RUN.began UNIT...: prints those whose last start since that link was made has succeeded. For a oneshot, that includes its job.
say_started() {
    local link="$1" began unit
    shift
    [ $# != 0 ] && began=$(stat -c %Y "$link" 2>/dev/null) || return 0
    for unit; do
        # shellcheck disable=SC2086 # a list of arguments
        case $(logged 1440 --since="@$began" $event_query $job_failure_message "UNIT=$unit" | awk "$read_events"'{ printf "(%s)", event }') in
        *'(start)' | *'(start)(success)') say started "$unit" ;;
        *start* | *success*) ;;
        *) ! has_started_quietly "$unit" "${link%.began}.before" || say started "$unit" ;;
        esac
    done
}

# has_started_quietly UNIT FILE: asks systemd the same about a unit whose starts the journal lacks. FILE begins with the time in milliseconds.
has_started_quietly() {
    local began start failed_run
    read -r began <"$2" || return 1
    start=$(timeout 10 systemctl --property=ActiveState,Result,InactiveExitTimestampMonotonic show -- "$1" | awk "$read_properties"'
        is["ActiveState"] ~ /^(in)?active$/ && is["Result"] == "success" { print is["InactiveExitTimestampMonotonic"] }')
    [ "${start:-0}" -gt "${began}000" ] && failed_run=$(failed_since "$1" "$start") && [ -z "$failed_run" ] # a switch resets the result
} 2>/dev/null

# named_by_switch LOG: prints the units that the switch has seen fail, or could not start.
named_by_switch() {
    sed -nE -e '/^warning: the following units failed: /{s///;s/,/ /g;p;}' -e 's/^Failed to (re)?start ([^ :]+).*/\2/p' "$1"
}

# stopped_by_switch: reads the log of a switch, and prints the services that it has stopped before the activation.
stopped_by_switch() { awk -F ', ' 'sub(/^stopping the following units: /, "") { for (i = 1; i <= NF; i++) if ($i ~ /[.]service$/) print $i }'; }

# say_restarted FILE: prints the units that were active in the file's lines of unit_states, and that are now with another start. It
# leaves out what no switch has restarted: systemd's own restarts, the jobs of timers, and users' managers.
say_restarted() {
    printf '%s\n' "${states:-}" | awk '
        !/ ActiveState=active / || !match($0, / InvocationID=[^ ]*/) { next }
        { run = substr($0, RSTART, RLENGTH) }
        !now { before[$1] = run; next }
        / (NRestarts|Transient)=| TriggeredBy=[^=]*[.]timer/ || $1 ~ /^user(-runtime-dir)?@/ { next }
        $1 in before && before[$1] != run { print "restarted", $1 }' "$1" now=1 - 2>/dev/null
}
