# A deploy of $toplevel has failed after its boot or its accepted activation. So this notes which units had failed
# before it, when the host ran $old, unless another activation has begun since. If the host boots that system, the note must
# outlast a reboot; see unseen_boot.
#
# uses: history.sh probe/notes.sh probe/systems.sh
# input: toplevel old
# input: failed - those units, one a line
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
${hold_id:+hold} || exit
(umask 077 && mkdir -p /run/deploy-ssh) # a reboot has removed it
record_change test
[ ! -e "$baseline_note" ] || exit 0
printf '%s %s\n%s\n' "$old" "$toplevel" "$failed" >"$baseline_note" || exit
if leads_to /nix/var/nix/profiles/system "$toplevel" && ! unseen_boot; then cp "$baseline_note" "$reboot_note"; fi
