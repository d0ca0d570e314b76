# Functions for the scripts of a deploy that holds its host, or is about to. Other scripts lack them, so a script calls
# ${hold_id:+hold}, which is no command there.
# uses: probe/clock.sh probe/holdfile.sh probe/freezefile.sh
# input: hold_id hold_who - the deploy, and what the host tells others about it
# input: hold_after - how "ID UNTIL." begins for the deploy that this one may follow
# input: hold_lease - how many seconds a hold lasts without a renewal
# input: hold_reboot - how many seconds a reboot may take
# input: hold_ends - 1 if the deploy ends with a good boot entry
# optional: hold_obeys_freeze - 1 if a freeze keeps the deploy from taking the hold for the first time
# global: guard_hold_id - the name under which the deploy's guard has the hold
guard_hold_id=$hold_id-guard

# with_hold_locked COMMAND...: keeps others from the file during the command. Without the lock, as on a full /run, it goes on.
with_hold_locked() {
    local now held_by held_boot held_until held_reboot held_who
    [ -d /run/deploy-ssh ] || (umask 077 && mkdir -p /run/deploy-ssh) 2>/dev/null
    if true 2>/dev/null >>/run/deploy-ssh/holding; then
        {
            flock -w 30 8 8>&8 2>/dev/null || :
            "$@"
        } 8>>/run/deploy-ssh/holding
    else
        "$@"
    fi
}

# write_hold SECONDS REBOOT: the hold lasts so long from now; with 0 it is over. The line goes over the old one, which needs no
# room. A host that can't note the hold gets its deploy all the same, because that may be its repair.
write_hold() {
    local this_boot
    clock
    read -r this_boot </proc/sys/kernel/random/boot_id
    [ -e "$hold_file" ] || (umask 022 && true >>"$hold_file") || : # a status needs no root
    printf '%s %s %s %s %s\n' "$hold_id" "$this_boot" $(($1 > 0 ? now + $1 : 0)) "$2" "$hold_who" 1<>"$hold_file" || :
} 2>/dev/null

# may_take_hold: whether the last holder is this deploy, or still the one that its probe has seen.
may_take_hold() {
    read_hold || return 0
    case "$held_by $held_until." in "$hold_id "* | "$guard_hold_id "[1-9]* | "$hold_after"*) ;; *) return 1 ;; esac
}

# own_guard_has_hold: a deployer follows its guard under the guard's hold, which then comes back to it.
own_guard_has_hold() {
    local this_boot
    clock
    read -r this_boot </proc/sys/kernel/random/boot_id
    read_hold && [ "$held_by $held_boot" = "$guard_hold_id $this_boot" ] && [ "$held_until" -gt "$now" ]
}

# is_frozen_out: whether a freeze has come before this deploy's first change.
is_frozen_out() {
    [ "${hold_obeys_freeze:-}" = 1 ] && find_freeze '' || return 1
    ! read_hold || [ "${held_by%-guard}" != "$hold_id" ]
}

# hold [REBOOT]: takes or renews the hold. Fails with status 75 if another deploy or a freeze has come since this one's probe. Call it
# under the lock with which the script writes.
hold() { with_hold_locked take_hold "${1:-0}"; }

take_hold() {
    if own_guard_has_hold; then
        return 0
    elif ! may_take_hold; then
        echo 'another deploy has taken the host' >&2
        return 75
    elif is_frozen_out; then
        echo 'the host has been frozen' >&2
        return 75
    fi
    write_hold $((hold_lease + $1)) "$1"
}

hold_through_reboot() { hold "$hold_reboot"; }

# renew_hold [SECONDS]: renews a hold that this deploy still has, with so many seconds more. One that waits for its reboot stays.
renew_hold() {
    [ -f "$hold_file" ] || return 0 # as in an initrd
    with_hold_locked extend_own_hold "${1:-0}"
}

extend_own_hold() {
    local this_boot
    read -r this_boot </proc/sys/kernel/random/boot_id
    read_hold && [ "$held_by" = "$hold_id" ] && [ "$held_until" != 0 ] || return 0
    if [ "$held_reboot" = 0 ] || [ "$held_boot" != "$this_boot" ]; then write_hold $((hold_lease + $1)) 0; fi
}

# keep_hold: renews it until the unit ends in which this is called. No wait waits for that.
keep_hold() (
    while sleep $((hold_lease / 4)); do renew_hold 0; done </dev/null >/dev/null 2>&1 9>&- &
)

release_hold() { with_hold_locked end_own_hold; }

end_own_hold() {
    if read_hold && [ "$held_by" = "$hold_id" ]; then write_hold 0 0; fi
}

# end_hold: follows a good boot entry.
end_hold() { [ "$hold_ends" = 0 ] || release_hold; }

# seize_hold FILE: takes the hold for the guard, whoever has it, and notes in the file who that was.
seize_hold() { with_hold_locked write_guard_hold "$1"; }

write_guard_hold() (
    if read_hold && [ "$held_by" != "$guard_hold_id" ]; then ln -sfn "$held_by $held_until" "$1"; fi
    hold_id=$guard_hold_id hold_who='{}' write_hold "$hold_lease" 0
)

# keep_seized_hold: renews it whenever the guard has it, until the calling process ends.
keep_seized_hold() (
    while sleep $((hold_lease / 4)) && kill -0 $$; do hold_id=$guard_hold_id renew_hold 0; done </dev/null >/dev/null 2>&1 &
)

# return_hold FILE: gives it back to the guard's deploy, for long enough that a deployer which still lives renews it. Another
# deploy that had it must not go on as if nothing had happened, so then the hold only ends.
return_hold() { with_hold_locked write_returned_hold "$1"; }

write_returned_hold() {
    local seized
    read_hold && [ "$held_by" = "$guard_hold_id" ] || return 0
    # A shutdown can kill readlink. The guard's hold then ends with the boot, and its deployer may take it.
    seized=$(readlink "$1") || [ ! -L "$1" ] || return 0
    case $seized in
    "$hold_id 0") write_hold 0 0 ;;
    "$hold_id "*) write_hold $((hold_lease / 3)) 0 ;;
    *) hold_id=$guard_hold_id write_hold 0 0 ;;
    esac
}
