# The boot that reboot.sh has asked for has ended well.
#
# uses: probe/notes.sh
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
${hold_id:+hold} || exit
rm -f "$reboot_note"
