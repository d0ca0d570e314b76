# Supervises the guard's tries to switch back, and notes what happens for the deployer.
#
# uses: switching/stop.sh stuck.sh
# uses: probe/clock.sh probe/health.sh probe/network.sh probe/say.sh
# input: id dir toplevel - the deploy, its folder, and the old system
# input: reading_interval - the seconds between two readings of the host
# global: rescue_note - the file that tell writes
# global: rollback_status rollback_stuck - of the last try: its exit status, and yes if it had to be stopped
# global: stopped_jobs - what stop_stuck_jobs has stopped last
rescue_note=/nix/var/deploy-ssh-rescue

# record_line KIND TEXT: adds to the guard's record on disk, from which results and status say what it has done; see host.Rescue.
record_line() (
    umask 022 # a status needs no root
    grep -qs "^run $id " $rescue_note || say run "$id $toplevel" >$rescue_note
    say "$1" "$2" >>$rescue_note
)

# tell KIND TEXT: adds a sentence to that record, and to the log.
tell() {
    printf 'deploy-ssh: %s\n' "$2"
    record_line "$1" "$2"
}

# make_room: a switch and a login write to /run, and systemd refuses to reload with less than 16 MiB there. Nothing is deleted.
# An activation resets the size unless more than that is in use, so a file takes up some of the new room.
make_room() {
    local free size inodes
    # shellcheck disable=SC2046 # six words; a here-document could need room itself
    set -- $(stat -f -c '%T %S %b %a %c %d' /run)
    [ "$1" = tmpfs ] && [ "$3" -gt 0 ] || return 0
    size=$(($2 * $3 >> 20)) free=$(($2 * $4 >> 20)) inodes=$5
    [ $free -lt 17 ] || { [ "$inodes" -gt 0 ] && [ "$6" -lt 500 ]; } || return 0
    timeout 30 mount -o "remount,size=$((size + 64))M,nr_inodes=$((inodes ? inodes + 10000 : 0))" /run || return 0
    head -c 24M /dev/zero >"$dir/ballast"
    tell event 'it enlarged /run by 64 MiB, because that was full'
}

stop_stuck_jobs() {
    stopped_jobs=$(stop_jobs)
    [ -z "$stopped_jobs" ] || tell event "it stopped what was stuck: $stopped_jobs"
}

# try_rollback METHOD: runs switch_back in a process of its own, and stops that if it is stuck too.
try_rollback() {
    local pid read_at
    make_room
    rm -f "$dir/back.began"
    sh "$dir/back.sh" "$1" &
    pid=$!
    rollback_stuck=no
    forget_idleness
    clock
    read_at=$now
    while kill -0 $pid 2>/dev/null; do
        sleep 0.2
        clock
        [ "$now" -ge $((read_at + reading_interval)) ] || continue
        read_at=$now
        is_stuck_and_cut_off back || continue
        rollback_stuck=yes
        kill_tree $pid
        tell event 'the switch back was stuck too'
        stop_stuck_jobs
    done
    wait $pid
    rollback_status=$?
    rm -f "$dir/ballast"
    # Somebody else has the lock, or has switched the host.
    case $rollback_status in 75 | 76) exit $rollback_status ;; esac
}

# rollback_has_finished: with 2 and 4 the switch has run to its end, although a snippet or a unit has failed.
rollback_has_finished() { case $rollback_status in 0 | 2 | 4) ;; *) false ;; esac; }

# stays_cut_off SECONDS: whether the host still seems cut off after that time, which a new lease or a VPN may need.
stays_cut_off() {
    local deadline
    clock
    deadline=$((now + $1))
    while seems_cut_off; do
        ask_for_login
        clock
        [ "$now" -lt $deadline ] || return 0
        sleep 1
    done
    return 1
}

note_why_cut_off() {
    local reason
    reason=$(why_cut_off)
    [ -z "$reason" ] || tell event "the host was cut off: $reason"
    rm -f "$dir/refused" "$dir/cut-off" # these were about the new system
}

note_still_cut_off() {
    local words
    tell failed "it was still cut off: $evidence"
    if ! runs_sshd && ! in_emergency_mode; then
        words=$(timeout 10 journalctl -b -q -n 1 -o cat -t sshd _UID=0)
        [ -z "$words" ] || tell event "the last message of sshd was: $words"
    fi
}
