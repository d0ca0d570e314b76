# Tells a worker, which ends by design and is started again, from a daemon that no longer stays up. systemd calls neither a failure.
# uses: journal.sh notes.sh quiet.sh

# clean_exits SERVICE...: prints "UNIT KIND" for those whose last run ended by itself without a failure. Pass only services that
# systemd has restarted or is about to. KIND is
#   worker         it is not known to have stayed up for much longer before
#   exited         a daemon that used to stay up, and may do so again
#   exited-early   such a daemon after one short run, if the activation found it running
#   exiting        such a daemon after two short runs in a row
# It reads all files of the journal, because a run whose start is missing counts as older than the half hour that it asks for.
clean_exits() {
    local unit since entries
    [ $# != 0 ] || return 0
    for unit; do
        shift
        set -- "$@" "UNIT=$unit"
    done
    since=$(($(date +%s) - 1800))
    # shellcheck disable=SC2086 # a list of arguments
    entries=$(timeout 10 journalctl -q --since="@$since" $event_query _PID=1 "$@") || return 0 # a part would lack the latest crashes
    printf '%s\n' "$entries" | SINCE=$since UNPROVEN=$baseline_note ACCEPTED=$accepted_note awk "$read_events$judge_exits"
    for unit; do
        case $(printf '%s\n' "$entries" | UNIT=${unit#*=} awk "$read_events"'unit == ENVIRON["UNIT"] { last = event } END { print last }') in
        '' | failure) quiet_exit "${unit#*=}" ;; # it may have restarted since without an entry
        esac
    done
} 2>/dev/null

# judge_exits is an awk program for clean_exits. For each unit it compares two times, in seconds:
#   uptime   its longest run that somebody else has ended, or that an activation or the start of the half hour found running
#   cycle    its longest other run that has ended well
judge_exits='
function read_note(file, runs,    line, word) {
    while ((getline line < file) > 0) {
        if (line !~ / SubState=running/ || line ~ / NRestarts=([2-9]|1[0-9])/ || !match(line, / InvocationID=[^ ]*/)) continue
        split(line, word, " ")
        runs[word[1]] = substr(line, RSTART + 14, RLENGTH - 14)
    }
}
function stayed_up(unit, seconds) { if (seconds > uptime[unit]) uptime[unit] = seconds }
function ended_by_itself(unit) {
    if (found_running[unit]) stayed_up(unit, life[unit])
    else if (ending[unit] == "well" && life[unit] > cycle[unit]) cycle[unit] = life[unit]
    short_runs[unit] = life[unit] <= 30 && !found_running[unit] ? short_runs[unit] + 1 : 0
    is_clean[unit] = ending[unit] == "well"
    ending[unit] = ""
}
BEGIN {
    RS = "\n" # notes have lines
    read_note(ENVIRON["UNPROVEN"], unproven)
    read_note(ENVIRON["ACCEPTED"], accepted)
    RS = ""
}
{
    at = field["__REALTIME_TIMESTAMP"] / 1000000
    logged[run]
}
event == "start" {
    if (!restarting[unit]) {
        # A switch can slow down the last job of a worker, as when it stops the database.
        was_last_job = is_clean[unit] && life[unit] <= 30
        if (ending[unit] != "" && !was_last_job) stayed_up(unit, life[unit])
        is_clean[unit] = short_runs[unit] = 0
    }
    began[run] = at
    ending[unit] = ""
}
event == "success" || event == "failure" {
    is_older = !(unit in restarting)
    ending[unit] = event == "success" ? "well" : "badly"
    # A run that has failed without a start may have failed while it was starting.
    life[unit] = run in began ? at - began[run] : is_older && ending[unit] == "well" ? at - ENVIRON["SINCE"] : 0
    found_running[unit] = is_older || run == unproven[unit] || run == accepted[unit]
}
event == "restart" && ending[unit] != "" { ended_by_itself(unit) }
{ restarting[unit] = event == "restart" }
END {
    for (unit in restarting) {
        if (ending[unit] != "") ended_by_itself(unit)
        # A daemon does not become a worker because nobody has repaired a failed deploy for half an hour.
        if (unproven[unit] != "" && !(unproven[unit] in logged)) stayed_up(unit, 1800)
        if (!is_clean[unit]) continue
        if (uptime[unit] <= 2 * cycle[unit] + 1 || cycle[unit] > 30 && !short_runs[unit]) print unit, "worker"
        else if (short_runs[unit] >= 2) print unit, "exiting"
        else if (short_runs[unit] && unproven[unit] != "") print unit, "exited-early"
        else print unit, "exited"
    }
}'
