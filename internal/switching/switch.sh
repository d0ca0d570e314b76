# Calls switch-to-configuration, and decides whether a failed call is worth another try.
#
# uses: turn.sh
# uses: probe/lock.sh
# input: dir log toplevel - the deploy's folder, the run's output, and the system
# input: install - 1 to install the boot loader itself again
# input: no_check - 1 to skip the system's pre-switch checks
# global: switch_status log_start - of the last switch: its exit status, and the size of the log before it
# global: list_moved user_retried - the retries that this run has used up
list_moved=no
user_retried=
export NIXOS_INSTALL_BOOTLOADER="$install"
[ "$no_check" != 1 ] || export NIXOS_NO_CHECK=1

# exec_switch ACTION: becomes switch-to-configuration.
exec_switch() { exec "$toplevel/bin/switch-to-configuration" "$1" 9>&-; }

# run_switch COMMAND...: waits for the run's background jobs, and then runs exec_switch or its like in a subshell.
run_switch() {
    log_start=0
    [ ! -s "$log" ] || log_start=$(stat -c %s "$log")
    wait
    (
        unset LC_ALL # the system's own messages stay in the host's language
        "$@"
    )
    switch_status=$?
    return $switch_status
}

# switch_output: prints what the last switch has logged.
switch_output() { tail -c "+$((log_start + 1))" "$log"; }

# switch_said TEXT: whether one of its lines begins with TEXT.
switch_said() { switch_output | grep -q "^$1"; }

switch_was_refused() { [ "$switch_status" = 100 ] || switch_said 'Pre-switch checks failed'; }

# switch_met_lock: the text decides, because exit code 11 has another meaning too.
switch_met_lock() { switch_said 'Could not acquire lock'; }

# reload_list_is_stale: an interrupted switch can leave a unit to reload that this system doesn't have. Every switch fails on it
# until the list is gone.
reload_list_is_stale() { [ -s /run/nixos/reload-list ] && switch_said 'Error: Failed to get unit '; }

# failed_users: prints the users whose activation has failed.
failed_users() { switch_output | sed -n 's/^warning: user activation for \(.*\) failed$/\1/p'; }

# user_left: whether the switch failed only because a user logged out meanwhile. After a user's last session, logind lists the user
# for some seconds longer than the user's systemd runs, which gives status 4. If the user is gone between the list and the questions
# about it, the switch stops half-way with status 1, and the next one finishes its work. See "Reload user units" in
# switch-to-configuration-ng. A lingering user whose account was removed stays in that list until the reboot, so no wait helps.
user_left() {
    case $switch_status in
    1) switch_said 'Error: Failed to get GID for ' || switch_said 'Error: Failed to get runtime directory for ' ;;
    4) failed_users | while read -r user; do id -u -- "$user" 2>/dev/null; done | grep -q . ;;
    *) false ;;
    esac || return 1
    ! switch_said 'warning: the following units failed: ' && ! switch_said 'Failed to '
}

# may_retry_for_user: each exit status gets one such retry.
may_retry_for_user() { case $user_retried in *"$switch_status"*) false ;; esac; }

# prepare_retry: after a failed switch, removes or waits for what was in its way. Fails if another try would not help.
prepare_retry() {
    if [ $list_moved = no ] && reload_list_is_stale; then
        list_moved=yes
        printf 'deploy-ssh: moved /run/nixos/reload-list aside, which an interrupted switch left; it names: %s\n' "$(tr '\n' ' ' </run/nixos/reload-list)"
        mv /run/nixos/reload-list "$dir/reload-list" && return 0
    fi
    if may_retry_for_user && user_left; then
        user_retried=$user_retried$switch_status
        echo 'deploy-ssh: only the activation for a user failed, who may have just logged out; trying once more in 12 s'
        sleep 12 9>&- && return 0
    fi
    if switch_met_lock; then
        find_other_holder || other_holder=$(lock_heir)
        wait_for_lock "$other_holder"
        return 0
    fi
    name_users_without_systemd
    return 1
}

# name_users_without_systemd: names the users whose activation failed, and who have no systemd of their own running. For them there
# was nothing to activate.
name_users_without_systemd() {
    local uid
    failed_users | while read -r user; do
        uid=$(id -u -- "$user" 2>/dev/null) || { printf 'deploy-ssh: ignoring the removed user %s\n' "$user" && continue; }
        case $(timeout 10 systemctl -P ActiveState show "user@$uid.service") in
        active | activating | reloading) ;;
        *) printf 'deploy-ssh: no systemd of their own runs for user %s\n' "$user" ;;
        esac
    done
}
