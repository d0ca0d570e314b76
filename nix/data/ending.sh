# How a stop ends: with the switch, or with an undo. deploy-ssh calls claim_copy, abandon_copy and give_up; see README.md.
# input: state

# stop_helpers: ends the programs that the step has started.
stop_helpers() { :; }

# begin_step: from here on, any failure leads to give_up, also if the deployer has gone.
begin_step() {
    cd /
    trap 'exit 1' HUP INT TERM PIPE
    trap '[ $? = 0 ] || { trap "" HUP INT TERM PIPE; give_up_but_stay; exit 1; }' EXIT
    rm -f "$state/outcome"
}

# give_up_but_stay: leaves the program, by which the guard and the switch know that the step is ours, and has nothing stopped.
give_up_but_stay() {
    local program
    program=$(cat "$state/program")
    give_up
    mkdir -p "$state"
    printf '%s\n' "$program" >"$state/program"
}

# do_nothing REASON: ends what a killed deploy has left.
do_nothing() {
    say "$1"
    give_up_but_stay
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
    cat "$state/stop" >>"$state/claimed"
}

# abandon_copy: succeeds if the guard may undo the step.
abandon_copy() { [ -e "$state/stop" ] && decide_outcome undo; }

runs_old_system() { grep -qsxF "$(identify_system "$running")" "$state/stop"; }

# boots_copy: whether the boot default is a system for which a copy was claimed, and not the running one.
boots_copy() {
    local default
    default=$(readlink -f /nix/var/nix/profiles/system)
    [ "$default" != "$(readlink -f "$running")" ] && grep -qsxF "new-system $default" "$state/claimed"
}

# is_outdated COPY: whether the services are about to run on the old folder. After a rollback, a link or a mount may still lead from there to the copy.
# shellcheck disable=SC3013 # every sh knows -ef
is_outdated() { runs_old_system && ! boots_copy && ! [ "$(sed -n 's/^source //p' "$receipt")" -ef "$1" ]; }

# give_up: starts the services again. That comes last, because the unfinished copy may have filled their disk. No system may find an
# outdated copy in its place afterwards.
give_up() {
    local copy=
    cd /
    stop_helpers
    if [ -e "$block" ] && boots_copy; then
        fail 'the services stay stopped, because the next boot starts them on the copy. Reboot the host, or deploy the old system with --no-steps.'
    fi
    discard_work || say "could not remove the unfinished copy $(readlink "$state/work")"
    [ ! -L "$state/copy" ] || copy=$(resolve "$(readlink "$state/copy")") # systemd may have made the folder private
    if has_files "$copy" && is_outdated "$copy"; then
        sh -e "$state/program" move_aside "$copy" || say "could not move $copy aside"
    fi
    start_again
}
