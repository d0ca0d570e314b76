# The run "dry-activate": logs what an activation would do.
#
# uses: switching/switch.sh switching/turn.sh
begin_run
while :; do
    await_turn
    if run_switch exec_switch dry-activate; then exit 0; fi
    prepare_retry || exit "$switch_status"
done
