# Follows a run that has started already, and reports what the host is at its end. The way back
# counts as started even when it left nothing to follow.
#
# uses: supervise.sh
# uses: probe/say.sh
# input: dir name unit - the deploy's folder, the run, and its unit
start_early() { :; }
if [ "$name" = back ]; then
    [ ! -d "$dir" ] || follow_run # a reboot removes the folder
elif [ -e "$dir/$name.log" ]; then
    withdraw_keep # the first connection was lost
    say unit "$unit"
    follow_run
fi
report_host
