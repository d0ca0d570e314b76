# Judges services whose starts the journal lacks. LogLevelMax=notice drops all that systemd logs about them but their failures.
# uses: journal.sh notes.sh

# last_failure UNIT: exports the journal's entry about that, if it has one. Fails without an answer.
last_failure() { timeout 10 journalctl -q --boot --lines=1 -o export --output-fields=INVOCATION_ID _PID=1 "$failure_message" "UNIT=$1"; }

# last_failed_run UNIT: prints the id of the run that has ended last, if it has failed. systemd logs a failure just before it notes
# that end. Fails without an answer.
last_failed_run() {
    local ended entry
    ended=$(timeout 10 systemctl -P InactiveEnterTimestampMonotonic show -- "$1")
    entry=$(last_failure "$1") || return
    printf '%s\n' "$entry" | TIME=$((${ended:-0} - 250000)) awk "$read_events"'
        field["__MONOTONIC_TIMESTAMP"] + 0 > ENVIRON["TIME"] + 0 { print run == "" ? "-" : run }'
}

# judge_quiet_exit is an awk program for quiet_exit. The count of restarts began when a switch LOADED the units.
judge_quiet_exit='
is["Restart"] ~ /^(always|on-success)$/ && is["LogLevelMax"] !~ /^[0-3]$/ {
    keeps_exiting = is["NRestarts"] + 0 >= 2 && (is["StateChangeTimestampMonotonic"] - ENVIRON["LOADED"]) / is["NRestarts"] <= 30000000
    print ENVIRON["DAEMON"] == "" ? "worker" : keeps_exiting ? "exiting" : "exited"
}'

# quiet_exit SERVICE: like clean_exits, if the journal would have kept a failure of the last run and has none. The service is a daemon
# if the last activation found it running for so long that the note doesn't describe it.
quiet_exit() {
    local note="$baseline_note" daemon loaded kind failed_run
    [ -r "$note" ] || note=$accepted_note
    daemon=$(UNIT=$1 awk '$1 == ENVIRON["UNIT"] && / SubState=running/ && !/ Type=/' "$note")
    loaded=$(timeout 10 systemctl -P UnitsLoadTimestampMonotonic show)
    kind=$(timeout 10 systemctl --property=Restart,LogLevelMax,NRestarts,StateChangeTimestampMonotonic show -- "$1" |
        DAEMON=$daemon LOADED=$loaded awk "$read_properties$judge_quiet_exit")
    [ -n "$kind" ] || return 0
    timeout 2 journalctl --sync
    [ -n "$(timeout 10 journalctl -q --since=-30min --priority=4..7 --lines=1)" ] || return 0 # it keeps no warnings
    if failed_run=$(last_failed_run "$1") && [ -z "$failed_run" ]; then printf '%s %s\n' "$1" "$kind"; fi
}
