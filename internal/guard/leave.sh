# Tells the guard of an activation that the deployer is about to leave, so that it runs keep.sh.
#
# uses: switching/decision.sh
# input: dir keep_script - the deploy's folder, and the program keep.sh
# optional: hold_id hold_script - set if the deploy has locked the host; see deploy/hold.sh
umask 077
${hold_id:+hold} && printf %s "${hold_script:-}$keep_script" >"$dir/keep.new" &&
    ln -sfn yes "$dir/left" && mv "$dir/keep.new" "$dir/keep.sh" && wake_guard "$dir"
