# Starts the run "keep" beside an activation that the deployer is about to leave.
#
# uses: launch.sh
# input: unit run_script toplevel - the run's unit, program and system
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
umask 077
${hold_id:+hold} && write_run keep.sh "$run_script" "$toplevel" && start_unit keep.sh "$unit" 0
