# The run "test": activates a system, without making it the boot default.
#
# uses: baseline.sh rerun.sh stamp.sh switching/switch.sh switching/turn.sh switching/units.sh loginpath/picture.sh
# uses: probe/guests.sh probe/inputs.sh probe/ports.sh probe/say.sh probe/steady.sh probe/systems.sh
# input: dir toplevel - the deploy's folder, and the system
# input: inherited - see baseline.sh
# optional: watched - the list of inputs.sh, for this system and those that the host may return to
# optional: refuge login_user - the system that the rollback timer returns to, and whom it must let in again

# note_failing: notes for revived.sh which services keep crashing.
note_failing() {
    find_failing
    printf '%s' "${failing:+$failing$newline}" >"$dir/before.failing"
}

uptime
unit_started=$at
begin_run
# Somebody may take the host back to the old system before the deployer probes it.
trap 'resolve /run/current-system; say reached "$resolved" >"$dir/test.why"' EXIT

while :; do
    await_turn
    [ -z "${watched:-}" ] || printf '%s' "$watched" 2>/dev/null >"$watch_list"

    if [ -n "${refuge:-}" ] && [ "$progressed" = no ] && leads_to /run/current-system "$refuge"; then
        note_way_in "${login_user:-root}" "$toplevel" 9>&- &
    elif [ -n "${refuge:-}" ] && [ "$progressed" = no ]; then
        note_route 9>&- &
    fi
    exec_note_sockets 9>&- &
    if [ "$progressed" = no ]; then note_ports "$dir/ports" 9>&- & fi
    note_clock "$unit_started" 9>&- &
    baseline || exit 77
    [ "$progressed" = yes ] || note_failing
    if [ "$note_is_ours" = no ] || [ -n "$inherited" ]; then note_unsettled; fi
    [ ! -e /nix/var/deploy-ssh-rescue ] || rm -f /nix/var/deploy-ssh-rescue
    # From now on, the rollback timer has something to undo. The link's time is that of the first switch; see say_events.
    if [ "$progressed" = no ]; then ln -sfn $$ "$dir/test.began" & fi
    record_deploy test
    [ "$progressed" = yes ] || note_guests "$dir/test.scopes"

    activate_system
    case $switch_status in 0 | 2 | 4) rerun_unsettled 9>&- ;; esac # with these, the switch has run to its end
    drop_needless_note "$dir/test.scopes"
    if [ "$switch_status" = 0 ]; then
        : >"$dir/test.good" # the session that follows this run needn't wait for its end
        [ ! -p "$dir/test.wake" ] || : <>"$dir/test.wake"
        exit 0
    fi

    if link_is_unchanged && switch_was_refused; then forget_baseline; fi
    if [ "$progressed" = no ] && switch_met_lock; then forget_baseline; fi
    note_progress
    prepare_retry || exit "$switch_status"
done
