# Reports which deploy holds the host.
# uses: say.sh clock.sh holdfile.sh

# say_hold: prints "hold ID UNTIL LEFT WHO", with the seconds that are left.
say_hold() {
    local this_boot left first_began
    read_hold || return 0
    clock
    read -r this_boot </proc/sys/kernel/random/boot_id
    if [ "$held_boot" = "$this_boot" ]; then
        left=$((held_until - now))
    elif [ "$held_reboot" -gt 0 ] && [ -n "$(find "$hold_file" -mmin "-$((held_reboot / 60 + 60))")" ]; then
        # Only the file's age tells the boot that its holder has asked for from one that comes weeks after it gave up.
        # A container can have the uptime of its machine. Its own boot began with its first process; see proc_pid_stat(5).
        first_began=$(sed 's/.*) //' /proc/1/stat 2>/dev/null | cut -d ' ' -f 20)
        first_began=$((${first_began:-0} / 100))
        left=$((held_reboot - now + (first_began > now ? 0 : first_began)))
    else
        left=0
    fi
    say hold "$held_by $held_until $left $held_who"
}
