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

# send_log GROWS: sends what is new in the log. GROWS is 1 while its last line may be unfinished. It stops at the size that the log has
# now, because a run can write faster than we send, and our caller has more to do.
send_log() {
    local size
    [ -s "$log" ] && size=$(stat -c %s "$log") || return 0
    while [ "$log_position" -lt "$size" ]; do
        if has_secrets; then send_masked_chunk "$1"; else send_chunk $((size - log_position)); fi || break
    done
}

# send_chunk LEFT: sends the next of the bytes that are left. A log only grows, so exactly as many follow as are announced.
send_chunk() {
    local length=$(($1 < 65536 ? $1 : 65536))
    say log $length
    read_chunk $length
    log_position=$((log_position + length))
}

# send_masked_chunk GROWS: fails if there is no whole line to send. The masks leave an unfinished one out, and a full /run may take only
# a part, so the chunk goes into a file first.
send_masked_chunk() {
    local chunk="$dir/chunk.$$" length
    { read_chunk 65536 | mask_secrets "$1" >"$chunk"; } 2>/dev/null
    [ -s "$chunk" ] && length=$(stat -c %s "$chunk") || return 1
    say log "$length"
    cat "$chunk"
    log_position=$((log_position + length))
}

read_chunk() { dd if="$log" iflag=skip_bytes skip="$log_position" bs="$1" count=1 status=none; }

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
    [ ! -s "$dir/$name.why" ] || while read -r key value; do say "$key" "$value"; done <"$dir/$name.why"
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
