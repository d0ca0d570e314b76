# Sends the log and the result of a run to the deployer; answer.go reads them.
#
# uses: probe/clock.sh probe/say.sh probe/units.sh util/redact/declared.sh
# input: dir name unit log - the deploy's folder, the run, its unit, and its output
# input: offset - the byte of the log to start from
# input: deadline - how many seconds to follow the run, or 0 for any time
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
# global: run_status - the run's exit status, once it has one
# global: log_position - how much of the log the deployer has
run_status=
log_position=$offset

# follow_log COMMAND: follows the run until it has ended or is gone, or until the deadline. Once the run has said that its
# activation went well, each round calls COMMAND.
follow_log() {
    local began alive jobs_listed absent=0 pause awaited="$dir/$name.good"
    clock
    began=$now alive=$now jobs_listed=$now
    while :; do
        if [ -e "$dir/$name.good" ]; then
            awaited=$dir/$name.result
            "$1"
        fi
        if [ -e "$dir/$name.result" ]; then
            send_log 0 # it is complete now
            send_result
            return 0
        fi
        send_log 1
        clock
        if [ "$deadline" -gt 0 ] && [ $((now - began)) -ge "$deadline" ]; then
            say still-running yes
            return 0
        fi
        if [ $((now - alive)) -ge 2 ]; then
            alive=$now
            say alive yes # the deployer notices a dead connection by its silence
            ${hold_id:+renew_hold}
            [ ! -L "$dir/cut-off" ] || say cut-off "$(readlink "$dir/cut-off")" # see ask_for_login
            if unit_is_gone; then absent=$((absent + 1)); else absent=0; fi
            # Three times, because ExecStopPost may be about to write the result.
            if [ $absent -ge 3 ]; then
                say gone "$(timeout 10 journalctl -q -t nixos -n 1 -o cat _UID=0 2>/dev/null)"
                return 0
            fi
        fi
        if [ $((now - jobs_listed)) -ge 30 ]; then
            jobs_listed=$now
            say waiting $((now - began))
            send_jobs
        fi
        # A long run may mean a busy host. Its end wakes us.
        if [ $((now - began)) -lt 2 ] || [ -e "$dir/$name.good" ]; then pause=0.5; else pause=1; fi
        [ -e "$dir/$name.result" ] || nap $pause "$dir/$name.wake" "$awaited" "$dir/$name.result"
    done
}

unit_is_gone() { has_ended "$unit" && [ "$(timeout 10 systemctl is-system-running)" != stopping ]; }

# send_log GROWS: sends what is new in the log. GROWS is 1 while its last line may be unfinished.
send_log() {
    local chunk="$dir/chunk.$$" size='' is_whole length
    while [ -s "$log" ]; do
        # Copied first, so that exactly as many bytes follow as are announced. A full /run may take only a part.
        is_whole=yes
        if has_secrets; then
            is_whole=no
            read_chunk | mask_secrets "$1" >"$chunk"
        else
            read_chunk >"$chunk" || is_whole=no
        fi 2>/dev/null
        [ -s "$chunk" ] || break
        length=$(stat -c %s "$chunk") || break
        say log "$length"
        cat "$chunk"
        log_position=$((log_position + length))
        if [ $is_whole = yes ] && [ "$length" -lt 65536 ]; then break; fi # a short chunk is the end of the log
        # A run can write faster than we send, and our caller has more to do.
        [ -n "$size" ] || size=$(stat -c %s "$log") || break
        [ "$log_position" -lt "$size" ] || break
    done
}

read_chunk() { dd if="$log" iflag=skip_bytes skip="$log_position" bs=64K count=1 status=none; }

send_result() {
    local key value
    [ ! -e "$dir/chunk.$$" ] || true >"$dir/chunk.$$"
    say ended yes
    while read -r key value; do
        say "$key" "$value"
        case $key in
        exit-status) run_status=$value ;;
        # A run that was stopped at its limit is a failed unit, but not a fault of the host.
        service-result) [ "$value" = success ] || timeout 10 systemctl reset-failed "$unit" </dev/null 2>/dev/null ;;
        esac
    done <"$dir/$name.result"
    [ -s "$dir/$name.why" ] && cat "$dir/$name.why"
    [ -e "$dir/$name.jobs" ] && cat "$dir/$name.jobs"
    [ -e "$dir/$name.locked" ] && say locked "$(cat "$dir/$name.locked")"
    [ -e "$dir/$name.unloaded" ] && say unloaded yes
    first_line "$dir/$name.tries" tries
}

send_jobs() {
    timeout 10 systemctl --plain --no-legend --full list-jobs 2>/dev/null | while read -r _ job type state; do
        [ "$state" = running ] && say job "$type $job"
    done
}
