# How a stop ends: with the switch, or with an undo. deploy-ssh calls claim_copy, abandon_copy and give_up; see README.md.
# input: state

# stop_helpers: ends the programs that the step has started.
stop_helpers() { :; }

# begin_step: from here on, any failure leads to give_up, also if the deployer has gone.
begin_step() {
    cd /
    trap 'exit 1' HUP INT TERM PIPE
    trap '[ $? = 0 ] || { trap "" HUP INT TERM PIPE; give_up; exit 1; }' EXIT
    rm -f "$state/outcome"
}

# do_nothing REASON: ends what a killed deploy has left, and leaves a program that lets the switch begin.
do_nothing() {
    local program
    say "$1"
    program=$(cat "$state/program")
    give_up
    mkdir -p "$state"
    printf '%s\n' "$program" >"$state/program"
}

# decide_outcome switch|undo: the deployer and the guard may come at the same moment, and the first one makes this link.
decide_outcome() { ln -s "$1" "$state/outcome" 2>/dev/null || [ "$(readlink "$state/outcome")" = "$1" ]; }

# claim_copy: succeeds if the copy is still current, and then keeps the guard from undoing it. The switch or the boot entry follows at once.
claim_copy() {
    local started
    decide_outcome switch || fail 'the host has started the stopped services again, because the deployer was silent for too long'
    [ -e "$state/starts" ] || return 0
    started=$(started_since_stop)
    [ -z "$started" ] || fail "$started has run since it was stopped"
    cp "$state/stop" "$state/claimed"
}

# abandon_copy: succeeds if the guard may undo the step.
abandon_copy() { [ -e "$state/stop" ] && decide_outcome undo; }

runs_old_system() { grep -qsxF "$(identify_system "$running")" "$state/stop"; }

# awaits_reboot: whether the deploy has made the boot entry for the copy. The next boot would hide whatever the services write until then.
awaits_reboot() {
    local default
    [ -e "$block" ] || return
    default=$(readlink -f /nix/var/nix/profiles/system)
    [ "$default" != "$(readlink -f "$running")" ] && grep -qsxF "new-system $default" "$state/claimed"
}

# give_up: starts the services again. That comes last, because the unfinished copy may have filled their disk. A copy is outdated
# as soon as they run on the old folder, so no system may find it in its place afterwards.
give_up() {
    local copy
    cd /
    ! awaits_reboot || fail 'the services stay stopped, because the next boot starts them on the copy. Reboot the host, or deploy again.'
    stop_helpers
    discard_work || say "could not remove the unfinished copy $(readlink "$state/work")"
    copy=$(readlink "$state/copy") || :
    if [ -n "$copy" ] && runs_old_system && has_files "$copy"; then
        sh -e "$state/program" move_aside "$copy" || say "could not move $copy aside"
    fi
    start_again
}
