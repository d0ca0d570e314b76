# Functions about the timer that reboots a host out of its trial boot.
#
# uses: probe/root.sh

# on_trial: whether this boot is a trial boot or that of its first fallback, and has got past its initrd.
on_trial() { grep -Eq ' deploy-ssh\.(trial|previous)=' "$root/proc/cmdline" && [ ! -e "$root/etc/initrd-release" ]; }

# not_rebooting: fails if a timer has already elapsed.
not_rebooting() {
    if timeout 30 systemctl is-active deploy-ssh-trial.service | grep -Eqx 'active|failed' ||
        [ "$(timeout 30 systemctl is-system-running)" = stopping ]; then
        echo 'the host is already rebooting' >&2
        return 1
    fi
}

# stop_trial_timer: keeps the host from rebooting by itself. The kernel command line defines the timer for the whole boot, and
# every later switch would start it again, so a file makes its condition false.
stop_trial_timer() {
    local trial_unit
    on_trial || return 0
    : >"$root/run/deploy-ssh-trial" || return
    # No boot has all three, and systemd 262 stops none of the units in a command if one of them is missing.
    for trial_unit in deploy-ssh-trial.timer deploy-ssh-trial-late.timer deploy-ssh-trial-watch.service; do
        timeout 30 systemctl stop "$trial_unit" >/dev/null 2>&1
    done
    not_rebooting
}

# restore_panic: gives the kernel the time before a reboot after a panic that the system itself asks for. A sysctl may have done so already.
restore_panic() {
    local own
    on_trial && [ "$(cat "$root/proc/sys/kernel/panic")" = 7 ] || return 0
    own=$(tr ' ' '\n' <"$root/run/booted-system/kernel-params" | sed -n 's/^panic=//p' | tail -n 1)
    echo "${own:-0}" >"$root/proc/sys/kernel/panic"
}

# count_logins: prints how many logins this boot has seen: over OpenSSH or Tailscale SSH, and finished ones on a console. An
# open one on a console may be automatic.
count_logins() {
    timeout 30 journalctl -b -q -o cat -t sshd -t sshd-session -t tailscaled -t login _UID=0 2>/dev/null |
        grep -Ec '^Accepted |: access granted to |\(login:session\): session closed'
}
