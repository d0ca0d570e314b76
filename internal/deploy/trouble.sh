# Looks closer at a broken host, for status.Readings.WithTrouble.
# uses: probe/say.sh probe/jobs.sh probe/journal.sh util/redact/declared.sh
# input: failed crashing - the names of units
# input: old new - the system before the last deploy, and the running one
# input: deployed - the Unix time of that deploy, or 0
# input: log - the file with the output of a failed switch, or nothing
# global: seen - the units that say_followers has looked at

property() { timeout 2 systemctl -P "$1" show -- "$2"; }

# say_followers FAILED UNIT: prints the services that need UNIT and are down because of FAILED. Either systemd could not start them,
# or it began to stop them right when FAILED ended. It does that only for BindsTo=, and for what needs such a unit.
say_followers() {
    local unit bound
    for unit in $(property RequiredBy,BoundBy "$2"); do
        case " $seen " in *" $unit "*) continue ;; esac
        [ "$(property ActiveState,TriggeredBy "$unit" | tr -d '\n')" = inactive ] || continue
        case " $(property BoundBy "$2") " in *" $unit "*) bound=yes ;; *) bound=${2#"$1"} ;; esac
        timeout 2 journalctl -q -b -o export _PID=1 "UNIT=$1" "UNIT=$unit" | FAILED=$1 BOUND=$bound awk "$read_events"'
            { at = field["__MONOTONIC_TIMESTAMP"]; job = field["JOB_TYPE"] }
            unit == ENVIRON["FAILED"] && field["PRIORITY"] <= 5 { ended = at }
            unit != ENVIRON["FAILED"] && job != "" {
                if (job == "start") follows = field["JOB_RESULT"] == "dependency"
                else if (job != last_job) follows = ENVIRON["BOUND"] != "" && ended && at - ended < 1000000
                last_job = job
            }
            { split("", field) }
            END { exit !follows }' || continue
        seen="$seen $unit"
        case $unit in *.service) say follows "$unit" ;; esac
        say_followers "$1" "$unit"
    done
}

# say_crashes UNIT: compares its runs with the last one that has crashed. The newest come first, in case the time runs out.
say_crashes() {
    local now changed=''
    now=$(date +%s)
    [ "$deployed" = 0 ] || [ "$(configuration "$old" "$1")" = "$(configuration "$new" "$1")" ] || changed=yes
    # shellcheck disable=SC2086 # a list of arguments
    timeout 4 journalctl -q --reverse --since="@$((deployed ? deployed - 600 : now - 900))" $event_query _PID=1 "UNIT=$1" |
        NOW=$now DEPLOYED=$deployed CHANGED=$changed awk "$read_events"'
            { at = field["__REALTIME_TIMESTAMP"] / 1000000 }
            NR > 4 && !restarts { exit }
            event == "restart" && ++restarts == 1 { latest = at }
            (event == "start" && restarts == 1 || event == "restart" && restarts == 2) && latest - at < 600 { cycle = latest - at }
            at < ENVIRON["DEPLOYED"] + 0 { crashed_before += event == "restart"; next }
            { longest = oldest - at > longest ? oldest - at : longest; oldest = at }
            END {
                steady = 2 * cycle + 10
                if (restarts && ENVIRON["NOW"] - latest > steady) print "recovered", unit
                else if (cycle && restarts > 1) print "looping", unit
                if (crashed_before) print "crashed-before", unit
                began_with_deploy = ENVIRON["CHANGED"] != "" && !crashed_before && oldest - ENVIRON["DEPLOYED"] < 600
                if (began_with_deploy && restarts >= 3 && longest <= steady) print "never-steady", unit
            }'
}

set -f
seen=''
# A switch goes on after a failed snippet.
[ -z "$log" ] || sed '/^Activation script snippet .* failed/,$d' "$log" | tail -n 60 | mask_secrets 0 | sed 's/^/log /'
for unit in $crashing $failed; do say failed-at "$unit $(timeout 2 systemctl --timestamp=unix -P StateChangeTimestamp show -- "$unit")"; done
for unit in $crashing $failed; do say_crashes "$unit"; done
for unit in $failed; do say_followers "$unit" "$unit"; done
