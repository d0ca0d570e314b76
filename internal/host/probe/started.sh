# Finds the units that have failed and then worked, whoever has started them again.
# uses: journal.sh say.sh

# say_started FILE UNIT...: prints those whose last start since the file was made has succeeded. For a oneshot, that includes its job.
say_started() {
    local began="$1" unit
    shift
    [ $# != 0 ] && began=$(stat -c %Y "$began" 2>/dev/null) || return 0
    for unit; do
        shift
        set -- "$@" "UNIT=$unit"
    done
    # shellcheck disable=SC2086 # a list of arguments
    for unit in $(logged 1440 --since="@$began" $event_query $job_failure_message "$@" | awk "$read_events"'
        event != "success" { last[unit] = event }
        END { for (unit in last) if (last[unit] == "start") print unit }'); do
        say started "$unit"
    done
}

# named_by_switch LOG: prints the units that the switch has seen fail, or could not start.
named_by_switch() {
    sed -nE -e '/^warning: the following units failed: /{s///;s/,/ /g;p;}' -e 's/^Failed to (re)?start ([^ :]+).*/\2/p' "$1"
}
