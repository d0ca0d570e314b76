# The host runs this by itself, from /nix/var, after the assignments that describe_network has printed. Its argument is
#   trial      when the timer of the trial boot has elapsed. If the script fails, systemd reboots the host.
#   previous   from the start of the first fallback, which has never booted either.
#
# uses: entries.sh loader.sh timer.sh
# uses: probe/clock.sh probe/health.sh probe/installer.sh probe/root.sh probe/say.sh
# uses: probe/store.sh probe/systems.sh
# input: fallback - the system that the host boots if the trial fails
# input: last_resort - the system that it boots if that one fails too; empty for none
# input: seconds - how long each system has to come up; 0 if the host must never reboot by itself
# global: evidence - set by await_health
PATH=$PATH:/run/current-system/sw/bin:/run/booted-system/sw/bin
profile=$root/nix/var/nix/profiles/system
booted=$root/run/booted-system
running=$root/run/current-system

# log NAME VALUE: leaves a fact for postmortem.sh.
log() { say "$1" "$2" >>"$trial_log" && sync "$trial_log"; }

runs_another_system() { [ -e "$running" ] && ! leads_to "$running" "$booted"; }
profile_has_moved() { [ "$(system_of "$profile")" != "$fallback" ]; }
has_switched() { runs_another_system || profile_has_moved; }

# person_is_here: whether somebody other than us has logged in during this boot, or has typed on a terminal. The kernel sets a
# terminal's access time for input, and a login sets its change time.
person_is_here() {
    local ours
    ours=$(cat "$root/run/deploy-ssh-trial.logins" 2>/dev/null)
    [ "$(count_logins)" -gt "${ours:-0}" ] ||
        stat -c '%X %Z' "$root"/dev/console "$root"/dev/tty?* "$root"/dev/hvc* "$root"/dev/pts/[0-9]* 2>/dev/null |
        awk '$1 > $2 { typed = 1 } END { exit !typed }'
}

# beyond_limit SYSTEM GENERATION: whether the system's installer would leave that generation out of systemd-boot's menu. No deployer
# is there to ask package bootmenu.
beyond_limit() {
    local limit newer
    limit=$(installed_loaders "${1#"$root"}" settings | awk '/^place systemd_boot/ { applies = 1 } $1 == "limit" { n = $2 } END { print applies * n }')
    newer=$(printf '%s\n' "$profile"-*-link | awk -F - -v own="$2" '$(NF - 1) > own + 0 { n++ } END { print n + 0 }')
    [ "$limit" -gt 0 ] && [ "$newer" -ge "$limit" ]
}

# undo_own_switch SYSTEM: makes a system the default again after the host has switched by itself, as system.autoUpgrade and
# amazon-init do. Nobody has seen what it switched to work, and that switch has removed our entries from the menu.
undo_own_switch() {
    local how link n
    how="--set $1"
    for link in "$profile"-*-link; do
        n=${link##*system-}
        [ "$(system_of "$link")" != "$1" ] || how="--switch-generation ${n%-link}"
    done
    [ "$how" = "--set $1" ] || ! beyond_limit "$1" "${how#* }" || how="--set $1"
    for _ in 1 2 3 4 5; do # that switch may still have the lock
        # shellcheck disable=SC2086 # an option and its value
        if (choose_store && timeout 60 nix-env -p "$profile" $how) && NIXOS_NO_CHECK=1 timeout 300 "$1/bin/switch-to-configuration" boot; then
            log own-switch yes
            return
        fi
        sleep 10
    done
}

end_trial() {
    if person_is_here; then
        if runs_another_system || leads_to "$profile" "$booted"; then exit 0; fi
        exit 1
    fi
    if has_switched; then
        undo_own_switch "$fallback"
        [ -z "$last_resort" ] || { read_trial_note && write_fallbacks && arm_entries deploy-ssh-trial-previous && sync -f "$trial_files"; }
    fi
    exit 1
}

# await_health: waits until the boot has ended and two checks in a row have found nothing wrong, or until its time is up. Sets
# $evidence to what is still wrong then. A host that must not reboot by itself waits a day for somebody to repair it.
await_health() {
    local deadline good
    clock
    deadline=$((now + (seconds > 0 ? seconds : 86400))) good=0
    while [ $good -lt 2 ] && [ "$now" -lt $deadline ]; do
        sleep 5
        clock
        if timeout 30 systemctl -q is-active multi-user.target && [ -z "$(evidence_of_failure)" ]; then good=$((good + 1)); else good=0; fi
    done
    evidence=
    # A login proves that the host can be reached. One failed check can be chance, such as a gateway that is being looked up.
    [ $good -lt 2 ] && [ "$(count_logins)" = 0 ] && [ -n "$(evidence_of_failure)" ] || return 0
    sleep 5
    evidence=$(evidence_of_failure)
}

# watch_previous: the loader is set to start the last resort next, in case this system panics or hangs. That is called off
# unless the host itself sees that it has failed.
watch_previous() {
    await_health
    : >"$root/run/deploy-ssh-trial"
    read_trial_note || return 0
    if [ -z "$evidence" ] || { has_switched && person_is_here; }; then
        restore_panic
        disarm_trial || { sleep 30 && disarm_trial; } || echo "the next boot will start $last_resort, because $trial_folder can't be written" >&2
        return
    fi
    log previous-failed "$evidence"
    [ "$seconds" != 0 ] || return 0
    if has_switched; then
        undo_own_switch "$last_resort"
    elif [ -e "$trial_folder/loader/entries/deploy-ssh-trial-previous+1.conf" ]; then
        # The firmware could not count this try, and would start this system for ever.
        rm -f "$trial_folder/loader/entries/deploy-ssh-trial-previous+1.conf"
    fi
    systemctl --no-block --job-mode=replace-irreversibly start reboot.target
}

case $1 in
trial) end_trial ;;
previous) watch_previous || : ;; # a failed unit would only alarm people
esac
