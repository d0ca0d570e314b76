# A deploy of $toplevel has failed after its boot or its accepted activation. So this notes which units had failed
# before it, when the host ran $old, unless another activation has begun since.
#
# uses: history.sh host/probe/notes.sh
# input: toplevel old
# input: failed - those units, one a line
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
${hold_id:+hold} || exit
(umask 077 && mkdir -p /run/deploy-ssh) # a reboot has removed it
record_change test
[ -e "$baseline_note" ] || printf '%s %s\n%s\n' "$old" "$toplevel" "$failed" >"$baseline_note"
