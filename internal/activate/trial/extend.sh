# Gives a trial boot $seconds from now, because we have logged in and wait for its end. A VPN or a firewall that starts after
# sshd can still cut us off. The first timer can't be changed without reloading systemd in mid-boot, so another one replaces it.
# If that one doesn't start, the first one stays. Like the first, it has no default dependencies, or emergency mode would stop it.
#
# uses: timer.sh
# uses: probe/root.sh
# input: seconds
on_trial || exit 0
timeout 30 systemctl restart deploy-ssh-trial-late.timer >/dev/null 2>&1 ||
    timeout 30 systemd-run --quiet --unit=deploy-ssh-trial-late --on-active="$seconds" --timer-property=AccuracySec=1 \
        --timer-property=DefaultDependencies=no --timer-property=IgnoreOnIsolate=yes -p DefaultDependencies=no -p IgnoreOnIsolate=yes \
        systemctl start --no-block deploy-ssh-trial.service >/dev/null 2>&1
if timeout 30 systemctl -q is-active deploy-ssh-trial-late.timer; then
    timeout 30 systemctl stop deploy-ssh-trial.timer >/dev/null 2>&1
fi
count_logins >"$root/run/deploy-ssh-trial.logins" # ours must not pass for a person's
not_rebooting
