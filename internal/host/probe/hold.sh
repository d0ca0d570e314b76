# The last deploy that has changed this host is in one line: "ID BOOT UNTIL REBOOT WHO". It holds the host until the uptime
# UNTIL of the boot BOOT, and for the first REBOOT seconds of another boot. The line stays when the hold is over, so a deploy
# can tell whether another one has come in between.
hold_file=/nix/var/deploy-ssh-hold

# read_hold: sets held_by, held_boot, held_until, held_reboot and held_who. Fails if there is no such line: a damaged one
# must keep nobody out.
read_hold() {
    [ -f $hold_file ] && [ -r $hold_file ] && read -r held_by held_boot held_until held_reboot held_who <$hold_file || return 1
    case $held_by in '' | *[!A-Za-z0-9-]*) return 1 ;; esac
    for held_number in "$held_until" "$held_reboot"; do
        case $held_number in '' | *[!0-9]* | 0?* | ??????????*) return 1 ;; esac
    done
    [ ${#held_by} -le 64 ] && [ ${#held_who} -le 4000 ]
}

# say_hold: prints "hold ID UNTIL LEFT WHO", with the seconds that are left.
say_hold() {
    read_hold || return 0
    clock
    read -r this_boot </proc/sys/kernel/random/boot_id
    if [ "$held_boot" = "$this_boot" ]; then
        held_for=$((held_until - now))
    elif [ "$held_reboot" -gt 0 ] && [ -n "$(find $hold_file -mmin "-$((held_reboot / 60 + 60))")" ]; then
        # Only the file's age tells the boot that its holder has asked for from one that comes weeks after it gave up.
        # A container can have the uptime of its machine. Its own boot began with its first process; see proc_pid_stat(5).
        first_began=$(sed 's/.*) //' /proc/1/stat 2>/dev/null | cut -d ' ' -f 20)
        first_began=$((${first_began:-0} / 100))
        held_for=$((held_reboot - now + (first_began > now ? 0 : first_began)))
    else
        held_for=0
    fi
    say hold "$held_by $held_until $held_for $held_who"
}
