# Tells the host that an activation went well.
#
# uses: probe/notes.sh
# input: id - the deploy

# accept: the activation of deploy $id went well, so units that failed before it no longer matter, unless a step sends the host
# back; see baseline. When another deploy has begun to activate since, the note is about its own activation and stays.
# The note of a reboot stays while another reboot would start that system, unless it is the accepted one.
accept() {
    local last one rejected
    last=
    [ -r /run/deploy-ssh/activated ] && read -r last </run/deploy-ssh/activated
    case $last in "$id" | '') ;; *) return 0 ;; esac
    [ ! -e "$baseline_note" ] || mv -f "$baseline_note" "$accepted_note" || return
    [ -r "$reboot_note" ] || return 0
    read -r _ rejected <"$reboot_note"
    # shellcheck disable=SC3013 # every sh knows -ef
    for one in "$rejected" "$rejected"/specialisation/*; do
        if [ "$one" -ef /run/current-system ] || ! [ "$rejected" -ef /nix/var/nix/profiles/system ]; then rm -f "$reboot_note"; fi
    done
}
