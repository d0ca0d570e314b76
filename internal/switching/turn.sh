# Waits until a run may call switch-to-configuration. Descriptor 9 is deploy-ssh's own lock, which keeps two deploys from taking
# turns with each other's tries. The run's unit holds it, so a lost connection doesn't free it. Children must not inherit it: 9>&-.
#
# uses: probe/lock.sh probe/say.sh
# input: id dir name toplevel - the deploy, its folder, the run, and its system
# input: attempts interval - how often to try the locks, and how many seconds apart
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
# global: tries - how often this run has tried the locks
# global: other_holder - set by find_other_holder
tries=0

# begin_run: comes before a run's first turn. The deploy's lock on the host then lasts as long as the run.
begin_run() {
    [ -e "$dir/$name.sh" ] || exit 0 # the session has reported that this run did not start
    ${hold_id:+keep_hold}
    exec 9>>/run/deploy-ssh/lock
}

# await_turn: returns when this run has our lock, and nobody has that of switch-to-configuration. It ends the run with 75 after the
# last attempt, and with 76 if another deploy has taken the host.
await_turn() {
    while :; do
        tries=$((tries + 1))
        printf '%s\n' $tries >"$dir/$name.tries"
        find_other_holder || break
        wait_for_lock "$other_holder"
    done
    if ! ${hold_id:+hold}; then
        say superseded yes >"$dir/$name.why"
        exit 76
    fi
    [ $tries = 1 ] || rm -f "$dir/$name.locked" "$dir/$name.unloaded"
}

# find_other_holder: sets $other_holder to who holds a lock that this run needs. Fails when nobody does, and then this run has our lock.
find_other_holder() {
    if lock_is_held; then
        other_holder=$(describe_holder)
        return 0
    fi
    take_own_lock && return 1
    other_holder="deploy-ssh run $(cat /run/deploy-ssh/holder 2>/dev/null)"
    return 0
}

take_own_lock() {
    command -v flock >/dev/null || return 0
    flock -n 9
    # Only 1 means that somebody else has it. mksh passes no descriptor on: then there is no such lock.
    [ $? = 1 ] && return 1
    printf '%s\n' "$id $name $toplevel" >/run/deploy-ssh/holder
}

# wait_for_lock HOLDER: sleeps until the next attempt, or ends the run with 75 if there is none.
wait_for_lock() {
    # Written before the wait, so that it is there when a time limit ends the wait.
    printf '%s\n' "$1" >"$dir/$name.locked"
    [ $tries -lt "$attempts" ] || exit 75
    [ $tries != 1 ] || printf 'deploy-ssh: waiting for the lock of switch-to-configuration, held by %s\n' "${1:-a process that has just ended}"
    sleep "$interval" 9>&-
}
