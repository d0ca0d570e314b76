# The run "boot": makes a system the boot default, or deletes generations and their boot entries.
#
# uses: generations.sh installer.sh profile.sh stamp.sh switching/switch.sh switching/turn.sh
# uses: probe/bootmount.sh probe/clock.sh probe/nix.sh probe/observe.sh probe/restarts.sh probe/say.sh
# input: dir toplevel - the deploy's folder, and the system
# input: stays_at - for a run that deletes generations, the current one; 0 for a run that sets the profile
# input: surplus - the generations to delete
# input: rollback - 1 in a rollback
# global: own_run - tells observe that this run is still running

# wait_to_begin: waits in a unit that start_early has started, until begin_early links the script to its name. Whoever removes the
# script before that ends the run. After ten minutes the run does so itself.
wait_to_begin() {
    local deadline
    clock
    deadline=$((now + 600))
    until [ -e "$dir/boot.sh" ]; do
        clock
        [ "$now" -lt $deadline ] || rm -f "$dir/boot.early"
        [ -e "$dir/boot.early" ] || [ -e "$dir/boot.sh" ] || exit 0
        nap 2 "$dir/boot.wake" "$dir/boot.sh"
    done
}

# say_late_crashes: prints as failed the services that the activation has started, and that have crashed since.
say_late_crashes() {
    local service
    set --
    while read -r service; do set -- "$@" "$service"; done <"$dir/started"
    say_crashed failed "$@"
}

# keep_observation: records the host at the end of the run, while the lock is still held. A later probe could show what another
# deploy has done. A service that died after it had said that it is ready may run again by now.
keep_observation() {
    own_run=$dir/boot
    {
        [ -z "$replaced" ] || say trial "replaced $replaced"
        # observe waits for this before it prints its last line.
        if [ -s "$dir/started" ]; then say_late_crashes & fi
        observe "$toplevel"
    } >"$dir/boot.found.new" 2>/dev/null && mv "$dir/boot.found.new" "$dir/boot.found"
}

wait_to_begin
begin_run
trap keep_observation EXIT
[ "$rollback" != 1 ] || bypass_broken_nix 9>&-

while :; do
    await_turn
    if lacks_boot_partition "$toplevel"; then printf '%s\n' "$unmounted is not a mounted partition" 'Failed to install bootloader' && exit 1; fi
    show_uninstalled

    if [ "$stays_at" = 0 ]; then
        set_profile || exit 76
        remove_leftovers
    else
        keep_profile "$stays_at" || exit 76
        remove_leftovers
        hide_generations || exit 1
        hide_uninstalled
    fi
    record_deploy boot

    if run_switch exec_installer; then
        show_uninstalled
        rm -f /run/deploy-ssh/unmade-entry "$profiles"/deploy-ssh-removed-*
        exit 0
    fi

    [ -z "$surplus" ] || restore_generations
    show_uninstalled
    prepare_retry || exit "$switch_status"
done
