# Finds the jobs of timers that have failed and run again. systemd forgets a unit's failure when it starts that again.
# uses: journal.sh notes.sh quiet.sh

# previous_run_failed is an awk program. It reads the events of a job, the newest first, and prints the job if the last run that
# ended has failed. That run's start must be among the events too. After a restart by systemd, steady.sh judges the job.
# It fails if it has seen failures and no other event.
previous_run_failed='
event != "failure" { has_starts = 1 }
event == "start" || event == "" { if (failed != "" && run == failed) { print unit; exit } next }
failed != "" || event != "failure" { exit }
{ failed = run }
END { exit failed != "" && !has_starts }'

# failed_timer_jobs TIMER...: takes timers whose jobs run now, and prints the jobs whose previous run has failed in the last five minutes.
# A run that began before systemd last loaded its units doesn't count, because it may have had the old system's definition.
# The file's time is that moment; see manager_ready in systemd's manager.c.
failed_timer_jobs() {
    local job loaded run starting_message=MESSAGE_ID=7d4958e842da4a758f6c1cdc7b36dcc5
    [ $# != 0 ] && loaded=$(stat -c %.6Y /run/systemd/systemd-units-load) || return 0
    for job in $(timeout 10 systemctl -P Unit show -- "$@"); do
        [ -n "$(logged_units 5 "$failure_message" "UNIT=$job")" ] || continue
        # shellcheck disable=SC2086 # a list of arguments
        logged 1440 --since="@$loaded" --boot --reverse --lines=6 $event_query $starting_message "UNIT=$job" |
            awk "$read_events$previous_run_failed" && continue
        run=$(last_failed_run "$job")
        # Without its start, only the notes show that a run began before the switch.
        if [ -n "$run" ] && ! grep -qsF " InvocationID=$run" "$baseline_note" "$accepted_note"; then printf '%s\n' "$job"; fi
    done
} 2>/dev/null
