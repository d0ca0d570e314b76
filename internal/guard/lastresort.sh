# The last step of a rescue is one reboot, on a host that serves nobody and whose next boot starts the old system unattended.
#
# uses: rescue.sh switching/stop.sh
# uses: probe/bootentry.sh probe/health.sh probe/lock.sh probe/network.sh probe/passphrase.sh
# uses: probe/root.sh probe/specialisations.sh probe/switchjobs.sh probe/systems.sh
# input: toplevel undone - the old system, and the new one
# input: no_reboot - the deployer's own reason against a reboot, or nothing
# optional: had_uplinks - the network before the switch; see load_network
# global: in_profile - for boot_entry

has_network() { addresses | { while read -r link _; do ! is_uplink "$link" || exit 0; done; exit 1; }; }

# has_broken_own_network: whether the host itself has taken down each link that it had. A lost carrier, lease or device may be
# an outage of the provider, which no reboot mends.
has_broken_own_network() {
    local link uplink
    for uplink in $had_uplinks; do
        link=${uplink%%:*}
        case $(ip -o link show dev "$link" 2>/dev/null) in
        '') case $uplink in *:physical:*) return 1 ;; esac ;;
        *NO-CARRIER*) return 1 ;;
        *[\<,]UP[,\>]*) case "$had_uplinks " in *" ${uplink%:*}:static "*) ;; *) return 1 ;; esac ;;
        esac
    done
    [ -n "$had_uplinks" ]
}

# somebody_is_logged_in: whether anything but a login prompt has a terminal. logind can't tell, because emergency mode stops it.
somebody_is_logged_in() {
    cat "$root"/proc/[0-9]*/stat 2>/dev/null | awk '
        $1 == 1 || $2 ~ /getty|sulogin|systemd-tty-ask|plymouth/ { next }
        { sub(/.*\) /, "") } $5 != 0 { found = 1 } END { exit !found }'
}

boots_old_system() {
    local entry
    in_profile=$(system_of "$root/nix/var/nix/profiles/system")
    entry=$(boot_entry | sed -n 's/^boot-entry //p')
    [ -n "$entry" ] && [ ! -e "$root/run/deploy-ssh/unmade-entry" ] && [ ! -e "$root/nix/var/deploy-ssh-trial" ] || return 1
    [ "$entry" != "$undone" ] && { [ "$entry" = "$toplevel" ] || specialises "$toplevel" "$entry"; }
}

# reboot_obstacle: prints why the host must not reboot, or nothing.
reboot_obstacle() {
    local emergency
    if in_emergency_mode; then emergency=yes; else emergency=no; fi
    if [ -n "$no_reboot" ]; then echo "$no_reboot"
    elif grep -qs '^rebooted ' "$rescue_note"; then echo 'it had already tried that'
    elif [ -e "$root/run/systemd/container" ]; then echo 'it is a container'
    elif [ $emergency = no ] && has_network; then echo 'it may still serve others'
    elif [ $emergency = no ] && ! has_broken_own_network; then echo 'the fault may be outside the host'
    elif ! boots_old_system; then echo 'its default boot entry is not known to be the old system'
    elif may_ask_for_passphrase; then echo 'its boot may ask for a passphrase'
    elif somebody_is_logged_in; then echo 'somebody was logged in'
    elif switching >/dev/null; then echo 'another switch was running'
    elif [ -n "$(switch_jobs running | file_system_jobs)" ]; then echo 'a file system was being checked or changed'
    fi
}

# reboot_if_safe: the note goes to the disk first. It tells the deployer what has happened, and rules out a second reboot.
reboot_if_safe() {
    local obstacle
    obstacle=$(reboot_obstacle)
    if [ -n "$obstacle" ]; then
        tell event "it did not reboot, because $obstacle"
    elif tell rebooted 'it rebooted as a last resort' && timeout 120 sync "$rescue_note"; then
        timeout 30 systemctl --no-block --job-mode=replace-irreversibly start reboot.target &&
            sleep 300 # a deployer that is still connected must not take this run for finished
    fi
}
