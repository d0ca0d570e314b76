# The timer that undoes steps which have cut the host off, so that the deployer can't undo them. See settimer.sh for its files.
# With an argument, it undoes them at once.
# uses: login.sh host/probe/clock.sh host/probe/holdfile.sh
# input: dir - its folder
# input: silence - after how many seconds without a sign of the deployer it acts; at least 30
# input: grace - for how many seconds after an action a lost connection may be its effect
# global: attended - set for run.sh

# has_hung_up: whether the deployer has closed its connection, as when it is killed. The end of a tunnel can look the same, but
# then the connection came from this host, or a service has stopped.
has_hung_up() {
    local login_peer login_peer_port login_address login_port unit
    read -r login_peer login_peer_port login_address login_port <"$dir/login"
    [ -n "$login_peer" ] && ! is_tunnelled && is_closed || return 1
    while read -r unit; do
        case $unit in *'*'* | *:user*@* | *:ssh*@* | *:deploy-ssh-*) ;; *) [ -L "$unit" ] || return 1 ;; esac
    done <"$dir/units"
}

is_our_deploy() { read_hold && [ "$held_by" = "$holder" ] && [ "$held_until" != 0 ]; }

# is_cut_off: waits until the deployer has neither renewed its lock nor acted for too long. It fails if the deploy has ended, or if
# the connection has outlived the last action. It looks for a hang-up only early on, because sshd may close a dead connection later.
is_cut_off() {
    local lease='' renewed acted=0
    while sleep 3 && [ -d "$dir" ] && is_our_deploy; do
        clock
        [ "$held_until" = "$lease" ] || lease=$held_until renewed=$now
        if rm "$dir/acts" 2>/dev/null || ! flock -n /run/deploy-ssh/acting true; then acted=$now; fi
        if [ $((now - renewed)) -ge 30 ]; then
            [ $((now - (renewed > acted ? renewed : acted))) -ge "$silence" ] || continue
            [ $((renewed - acted)) -lt "$grace" ]
            return
        fi
        if [ $((now - renewed)) -ge 15 ] && has_hung_up; then break; fi
    done
    return 1
}

# is_job UNIT: whether it does its work and ends, as a backup does. It can't carry a connection, and a second run could do harm.
is_job() { [ "$(timeout 10 systemctl show -p Type -p RemainAfterExit -- "$1" | grep -cx -e Type=oneshot -e RemainAfterExit=no)" = 2 ]; }

# restart_services: those that the steps have restarted or broken have not read the restored files yet. One that was stopped stays so.
restart_services() {
    local unit invocation
    while read -r unit invocation; do
        [ "$(readlink "/run/systemd/units/invocation:$unit")" != "$invocation" ] || continue
        case $(timeout 10 systemctl is-active -- "$unit") in inactive) continue ;; esac
        ! is_job "$unit" || continue
        timeout 10 systemctl reset-failed -- "$unit"
        timeout 30 systemctl restart -- "$unit"
    done <"$dir/invocations"
}

# attended COMMAND...: for run.sh, whose commands nobody waits for here.
# shellcheck disable=SC2317,SC2329 # the undos call it
attended() {
    "$@" 3<&- &
    attended=$!
    wait "$attended"
}

umask 077
if read_hold && holder=$held_by && { [ $# -gt 0 ] || is_cut_off; } && exec 8>"$dir/lock" && flock -w 600 8 && [ ! -e "$dir/undone" ]; then
    sort -run "$dir/numbers" | while read -r number && is_our_deploy; do
        # shellcheck disable=SC1090 # run.sh or restore.sh
        (. "$dir/undo.$number") 3<"$dir/input.$number" </dev/null >>"$dir/log" 2>&1 8>&-
        echo "$number $?" >>"$dir/undone"
    done
    ! is_our_deploy || restart_services >>"$dir/log" 2>&1 8>&-
fi
if [ -s "$dir/undone" ]; then rm -f "$dir"/input.* "$dir"/undo.*; else rm -rf "$dir"; fi
