# Notes the host's units before an activation. The first line of the note has the system that ran, and then each system whose
# activation has begun since. The failed units follow, and then the state of all units.
#
# uses: switching/lists.sh probe/users.sh probe/userservices.sh
# uses: probe/failures.sh probe/jobs.sh probe/online.sh probe/say.sh probe/steady.sh probe/systems.sh probe/notes.sh
# input: id toplevel test_unit - the deploy, its system, and the unit of this run
# input: running - what ran when the deployer decided on this run
# input: fresh - 1 if the last deploy had ended well by then
# input: retracts - 1 if the running system has failed after its activation was accepted, so that its note counts again
# input: inherited - the units that an earlier deploy has broken, one a line; their failure is not an old one
# global: note_is_outdated - 1 while an existing note may be replaced
# global: note_is_ours - yes once this run has made the note
note_is_outdated=$fresh
note_is_ours=no

# baseline: makes the note. One from before an activation that has not ended well stays, because what that activation broke must
# not count as an old failure, whatever the host switches to next.
baseline() {
    local old
    # Only the deploy that activated last may remove the note; see accept.sh.
    printf '%s\n' "$id" >/run/deploy-ssh/activated
    resolve /run/current-system
    old=$resolved
    [ "$old" = "$running" ] || note_is_outdated=0
    if [ "$retracts" = 1 ] && [ ! -e "$baseline_note" ] && was_accepted_last "$old"; then
        mv "$accepted_note" "$baseline_note" || return 1
        note_is_outdated=0
    fi
    if [ ! -e "$baseline_note" ] && unseen_boot; then
        cp "$reboot_note" "$baseline_note" && cp "$reboot_note" "$users_note" || return 1
    fi
    if [ "$note_is_outdated" != 1 ] && [ -e "$baseline_note" ]; then
        extend_baseline
    else
        write_baseline "$old" || return 1
    fi
    [ -s "$users_note" ] || ! changes_users "$old/etc/systemd" "$toplevel/etc/systemd" || { echo users && each_lingering user_services note /dev/null; } >"$users_note"
}

# changes_users OLD NEW: whether a switch between these folders of systemd may start or restart services of users.
changes_users() { any_differs "$1" "$2/user" || any_differs "$1/system" "$2"/system/home-manager-* "$2/system/linger-users.service"; }

# was_accepted_last SYSTEM: whether the last accepted activation was that of this system.
was_accepted_last() {
    local systems
    [ -r "$accepted_note" ] && read -r systems <"$accepted_note" && leads_to "$1" "${systems##* }"
}

extend_baseline() {
    local systems
    look all
    read -r systems <"$baseline_note"
    case $systems in
    *" $toplevel") ;;
    *) { printf '%s %s\n' "$systems" "$toplevel" && tail -n +2 "$baseline_note"; } >"$baseline_note.new" && mv "$baseline_note.new" "$baseline_note" ;;
    esac
    reload_again
    return 0
}

# write_baseline OLD: makes a new note for a host that runs this system.
write_baseline() {
    local old_failures
    [ ! -s "$users_note" ] || : >"$users_note"
    note_network
    look recent
    wait # for note_clock
    if [ -z "$states" ] || ! list_failed; then
        printf 'Error: could not list the units: %s\n' "${unread:-$failed_list}"
        return 1
    fi
    find_failing
    old_failures=$failed_list$newline$failing
    [ -z "$inherited" ] || old_failures=$(printf '%s\n' "$old_failures" | grep -vxF -- "$inherited")
    printf '%s %s\n%s\n%s\n' "$1" "$toplevel" "$old_failures" "$states" >"$baseline_note.new" &&
        mv "$baseline_note.new" "$baseline_note" && note_is_ours=yes
}

# forget_baseline: removes the note if this run has made it. After a switch that refused to begin, the host is no worse than before.
forget_baseline() { [ $note_is_ours = no ] || rm -f "$baseline_note"; }

# note_clock STARTED: notes for unit_clock how many milliseconds the uptime is ahead of systemd's timestamps. STARTED was the uptime
# when systemd had just started this run's unit.
note_clock() {
    local timestamp
    timestamp=$(timeout 10 systemctl -P ExecMainStartTimestampMonotonic show "$test_unit")
    [ -z "$timestamp" ] || printf '%s\n' $(($1 - timestamp / 1000)) >/run/deploy-ssh/ahead
}

# reload_again: plans another reload for each unit whose reload failed in an activation that has
# not ended well. A switch that finds no change would leave the unit with its old settings.
reload_again() {
    printf '%s\n' "$states" | sed -n 's/^\([^ ]*\) .*ReloadResult=.*/\1/p' | while read -r unit; do
        # A unit that the system lacks would make the switch fail.
        [ -n "$(definition "$toplevel" "$unit")" ] && printf '%s\n' "$unit"
    done | add_to_list reload
}
