# Restores the way in after a switch back, if no login comes. The deployer may only have gone offline, so it undoes nothing but
# differences from the picture that the host has taken before.
#
# uses: filters.sh loginpath/owners.sh rescue.sh routing.sh loginpath/picture.sh
# uses: probe/clock.sh probe/lock.sh probe/systems.sh
# input: dir toplevel undone - the deploy's folder, the old system, and the new one

has_leftovers() { [ -n "$(added_blocks iptables; added_blocks ip6tables; added_blocks nft; diverting_rule; changed_files)" ]; }

# login_comes SECONDS WHY [once]: asks the deployer for a new login; see reached.sh. With "once", a refusal is final.
login_comes() {
    local deadline
    rm -f "$dir/reached" "$dir/refused"
    ln -sfn "$2" "$dir/cut-off"
    clock
    deadline=$((now + $1))
    until [ -L "$dir/reached" ] || [ "$now" -ge $deadline ]; do
        if [ "${3:-}" = once ] && [ -L "$dir/refused" ]; then break; fi
        sleep 1
        clock
    done
    rm -f "$dir/cut-off"
    [ -L "$dir/reached" ]
}

# The next three functions print a line for each change that they have made, and for each rule that they could not remove.

restore_filter() {
    local chain rule undo tab outcome
    tab=$(printf '\t')
    added_blocks "$1" | while IFS=$tab read -r chain rule undo; do
        if change_filter "$1" "$chain" "$undo" >&2; then outcome=undid; else outcome='could not undo'; fi
        case $chain in filter\ *) chain= ;; esac
        printf '%s\n' "it $outcome the $1 rule $rule${chain:+ (in $chain)}"
    done
}

restore_routing() {
    local rule left=20
    while [ $left -gt 0 ] && rule=$(diverting_rule); do
        # shellcheck disable=SC2086 # ip reads a rule as it prints it
        if ! ip_rule del priority $rule; then
            printf '%s\n' "it could not remove the routing rule $rule"
            break
        fi
        printf '%s\n' "it removed the routing rule $rule"
        left=$((left - 1))
    done
}

# restore_files: an sshd that has rejected its keys doesn't read them again, and systemd may have given it up.
restore_files() {
    local owner mode file unit
    changed_files | while read -r owner mode file; do
        if restore_file "$owner" "$mode" "$file"; then printf '%s\n' "it restored owner $owner and mode $mode of $file"; fi
    done | grep . || return 0
    for unit in sshd.service ssh.service; do
        grep -q ":$unit\$" "$dir/services" || continue
        timeout 30 systemctl reset-failed $unit
        timeout 30 systemctl restart $unit && echo "it restarted $unit"
    done
}

rests_on_old_system() { leads_to /run/current-system "$toplevel" && ! switching >/dev/null; }

# restore_way_in SECONDS: gives a login so much time first.
restore_way_in() (
    PATH=$PATH:$undone/sw/bin # see note_way_in
    rests_on_old_system && has_leftovers || exit 0
    if login_comes "$1" 'the switch back has left rules or permissions behind' once; then
        tell event 'it kept some changes to its packet filter, routing rules or SSH files, because a login worked'
    elif rests_on_old_system; then
        {
            for kind in iptables ip6tables nft; do restore_filter $kind; done
            restore_routing
            restore_files
        } | tell_changes
    fi
)

# tell_changes: the note on disk has room for twenty, and the log gets all.
tell_changes() {
    local change count=0
    while IFS= read -r change; do
        count=$((count + 1))
        if [ $count -le 20 ]; then tell event "$change"; else printf 'deploy-ssh: %s\n' "$change"; fi
    done
    [ $count -le 20 ] || tell event "it made $((count - 20)) more such changes; see $dir/back.log"
}
