# switch-to-configuration needs the system bus and logind. Emergency mode stops both, and they can't start while the new system's
# fstab is in place. These functions get them running from the files of $toplevel. Root's systemctl needs no bus.
#
# uses: switching/lists.sh switching/stop.sh
# uses: probe/clock.sh probe/health.sh probe/jobs.sh probe/switchjobs.sh
# input: dir toplevel - the deploy's folder, and the old system

# plan_changed_units: does for the active services and sockets what a switch does before it activates. The switch that follows
# finds the old unit files in place, so without its lists it would leave a unit such as the firewall as the new system has set it up.
plan_changed_units() {
    timeout 30 systemctl --plain --no-legend --full --type=service,socket,timer,path --state=active,activating,reloading list-units |
        while read -r unit _; do
            present=$(definition '' "$unit") wanted=$(definition "$toplevel" "$unit")
            [ "$present" != "$wanted" ] || continue
            case "$unit:$wanted" in
            emergency.* | rescue.*) ;;
            "$unit:") case $present in *X-StopOnRemoval=false*) ;; *) timeout 120 systemctl stop -- "$unit" ;; esac ;;
            "${unit%.*}.socket:"*) ;; # see restart_moved_sockets
            *X-ReloadIfChanged=true*) printf '%s\n' "$unit" | add_to_list reload ;;
            *X-RestartIfChanged=false* | *RefuseManualStop=true* | *X-OnlyManualStart=true*) ;;
            *X-StopIfChanged=false*) printf '%s\n' "$unit" | add_to_list restart ;;
            *)
                printf '%s\n' "$unit" | add_to_list start
                timeout 120 systemctl stop -- "$unit"
                ;;
            esac
        done
}

# unmount_new_mounts: stops the mounts that the old system lacks or takes from another device, since they may cover its files.
unmount_new_mounts() {
    OLD=$toplevel/etc/fstab awk '
        BEGIN { while ((getline <ENVIRON["OLD"]) > 0) known[$1, $2] = 1 }
        !/^#/ && $2 ~ /^\// && $2 !~ /^\/(nix(\/.*)?)?$/ && !(($1, $2) in known) { gsub(/\\040/, " ", $2); print $2 }' /etc/fstab |
        while IFS= read -r mount_point; do timeout 120 systemctl stop -- "$mount_point"; done
}

# earlier_services: prints the lasting services that ran before the switch.
# No target starts all of them again: the one that sets an interface's addresses is wanted only by its device.
earlier_services() { lasting_services <"$dir/services"; }

# lasting_services: reads the links of running units, and prints the services of the old system, without jobs such as a backup.
lasting_services() {
    sed 's/^[^:]*://' | while read -r unit; do
        case $unit in user@* | user-runtime-dir@* | sshd@*) continue ;; esac # these belong to a login
        case $(definition "$toplevel" "$unit") in
        '' | *RefuseManualStart=[ty]* | *StandardInput=socket*) ;;
        *RemainAfterExit=[ty]*) printf '%s\n' "$unit" ;;
        *Type=oneshot*) ;;
        *) [ -n "$(definition "$toplevel" "${unit%.*}.timer")" ] || printf '%s\n' "$unit" ;;
        esac
    done
}

activate_directly() {
    local deadline unit
    # Stopping a unit or a mount could interrupt these. Like the switch itself, they have no time limit.
    while [ -n "$(switch_jobs running | file_system_jobs)" ]; do sleep 5; done
    plan_changed_units
    [ ! -L /etc/fstab ] || unmount_new_mounts
    NIXOS_ACTION='test' "$toplevel/activate" "$toplevel"
    timeout 180 systemctl daemon-reload
    timeout 30 systemctl reset-failed
    # The jobs that lead into emergency mode can't be replaced, and a service may take a while to stop.
    clock
    deadline=$((now + 300))
    until timeout 30 systemctl --no-block start default.target 2>/dev/null; do
        clock
        [ "$now" -lt $deadline ] || return 1
        sleep 2
    done
    # Starting a target doesn't reach through another one that is still active.
    # Each unit gets its own command, because systemd 262 refuses a whole command if it can't start one of its units.
    for unit in local-fs sockets timers paths multi-user; do timeout 30 systemctl --no-block start "$unit.target"; done
    # Other units may wait for these, so they can't wait for the switch, which starts units last.
    earlier_services | while read -r unit; do
        [ -L "/run/systemd/units/invocation:$unit" ] || timeout 30 systemctl --no-block start -- "$unit"
    done
    echo multi-user.target | add_to_list start # so that the switch waits for it
    timeout 30 systemctl --no-block start dbus.service # even if logind is masked
    timeout 300 systemctl start dbus.service systemd-logind.service
    timeout 30 busctl status org.freedesktop.login1 >/dev/null 2>&1 || in_emergency_mode || timeout 120 systemctl restart dbus.service systemd-logind.service
    ! in_emergency_mode
}
