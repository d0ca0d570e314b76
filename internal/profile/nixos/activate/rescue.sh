# Brings a host back to its old system, $toplevel, by the smallest step that works; README.md has the steps. This process only
# supervises. Each try is run.sh once more, with the method as its argument, so that it can be stopped when it is stuck too.

rescue_note=/nix/var/deploy-ssh-rescue

# tell KIND TEXT: adds to the log, and to the note on disk from which deploy-ssh reports the rescue; see host.Rescue.
tell() (
    umask 022 # a status needs no root
    printf 'deploy-ssh: %s\n' "$2"
    grep -qs "^run $id " $rescue_note || say run "$id $toplevel" >$rescue_note
    say "$1" "$2" >>$rescue_note
)

stop_stuck_jobs() {
    stopped=$(stop_jobs)
    [ -z "$stopped" ] || tell event "it stopped what was stuck: $stopped"
}

# try_rollback METHOD: sets $status to the exit status of one try, and $stuck to yes if it had to be stopped.
try_rollback() {
    rm -f "$dir/back.began"
    sh "$dir/back.sh" "$1" &
    try_pid=$! stuck=no
    forget_idleness
    clock
    read_at=$now
    while kill -0 $try_pid 2>/dev/null; do
        sleep 0.2
        clock
        [ "$now" -ge $((read_at + pause)) ] || continue
        read_at=$now
        is_stuck_and_cut_off back || continue
        stuck=yes
        kill_tree $try_pid
        tell event 'the switch back was stuck too'
        stop_stuck_jobs
    done
    wait $try_pid
    status=$?
    # Somebody else has the lock, or has switched the host.
    case $status in 75 | 76) exit $status ;; esac
}

# stays_cut_off SECONDS: whether the host still seems cut off after that time, which a new lease or a VPN may need.
stays_cut_off() {
    clock
    deadline=$((now + $1))
    while seems_cut_off; do
        ask_for_login
        clock
        [ "$now" -lt $deadline ] || return 0
        sleep 1
    done
    return 1
}

# failed_links: prints the links that have lost their addresses or their way to us. A tunnel that is down says nothing about its uplink.
failed_links() {
    local uplink addressed
    addressed=$newline$(addresses)
    for uplink in $had_uplinks; do
        case $addressed in *"$newline${uplink%%:*} "*) has_lost_default_route || continue ;; esac
        printf '%s\n' "${uplink%%:*}"
    done
    printf '%s\n' "$had_link"
}

has_lost_default_route() { [ -n "$had_route" ] && ! default_route "$had_route" >/dev/null; }

# uplink_has_failed: whether more than a tunnel is down. A tunnel can have any name, but it has no Ethernet address, or is gone altogether.
uplink_has_failed() {
    if has_lost_default_route || ! has_network; then return 0; fi
    case $(ip -o link show dev "$had_link" 2>/dev/null) in *link/ether*) is_uplink "$had_link" ;; *) return 1 ;; esac
}

# restart_network: a switch restarts only changed units, so it doesn't bring back an address that another unit has removed. This leaves
# a fault outside the host alone, and also a bridge that still exists, because making it again would detach its guests.
restart_network() {
    local links link
    case $(network_fault) in '' | *gateway*) return 0 ;; esac
    for uplink in $had_uplinks; do
        case $(ip -o link show dev "${uplink%%:*}" 2>/dev/null) in *NO-CARRIER*) return 0 ;; esac
    done
    links=$(failed_links)
    services=$(earlier_services | while read -r unit; do
        case $unit in
        *-netdev.service) [ -e "/sys/class/net/${unit%-netdev.service}" ] || printf '%s\n' "$unit" ;;
        network-addresses-*) for link in $links; do [ "$unit" != "network-addresses-$link.service" ] || printf '%s\n' "$unit"; done | uniq ;;
        network-setup.* | dhcpcd.* | systemd-networkd.* | NetworkManager.*) ! uplink_has_failed || printf '%s\n' "$unit" ;;
        esac
    done)
    [ -n "$services" ] || return 0
    tell event 'it restarted its network services'
    # One at a time, because systemd 262 refuses a whole command if it can't restart one of its units.
    for unit in $services; do timeout 30 systemctl --no-block restart -- "$unit"; done
}

rescue() {
    load_network
    usual_pause
    evidence=$(why_cut_off)
    [ -z "$evidence" ] || tell event "the host was cut off: $evidence"
    rm -f "$dir/refused" "$dir/cut-off" # these were about the new system
    method=switch
    if [ ! -e "$dir/test.result" ] && ! has_ended "$test_unit"; then
        tell stuck "the switch had been idle for $stuck_after s, so the host stopped it"
        stop_unit "$test_unit"
        method=unblock
    else
        echo "deploy-ssh: no test login confirmed the new system within $confirm s, so the host rolls back"
        [ "$idle" -le $((confirm / 2)) ] || method=unblock
    fi
    try_rollback $method
    # With 2 and 4 the switch has run to its end, although a snippet or a unit has failed.
    case $status in 0 | 2 | 4) finished=yes ;; *) finished=no ;; esac
    if [ $finished = no ] || in_emergency_mode; then
        [ $stuck = yes ] || tell event "the switch back failed with exit code $status"
        try_rollback direct
        # A service that is slow to stop holds up the way into emergency mode, and so the way out. That job is gone now.
        [ $stuck = no ] || [ -z "$stopped" ] || try_rollback direct
    fi
    rm -f "$dir/refused"
    if stays_cut_off $((confirm / 4)) && ! switching >/dev/null; then restart_network; fi
    if stays_cut_off "$stuck_after"; then
        tell failed "it was still cut off: $evidence"
        if ! runs_sshd && ! in_emergency_mode; then
            words=$(timeout 10 journalctl -b -q -n 1 -o cat -t sshd _UID=0)
            [ -z "$words" ] || tell event "the last message of sshd was: $words"
        fi
        reboot_if_safe
    fi
    exit $status
}

# prepare_rollback METHOD: what a try does before the switch, under the lock.
prepare_rollback() {
    restore_secrets
    [ "$1" != unblock ] || stop_stuck_jobs
    prune_lists
    load_network
    if in_emergency_mode || ! timeout 30 systemctl -q is-active sysinit.target; then
        activate_directly && tell emergency 'it left emergency mode'
    elif [ "$1" = direct ]; then
        activate_directly && tell event 'it activated the old system directly, and switched again'
    fi
}
