# Starts a run, follows it to its end, and reports the host.
#
# uses: accept.sh cleanup.sh switching/decision.sh switching/launch.sh switching/sshd.sh supervise.sh
# uses: switching/copies.sh probe/clock.sh probe/say.sh
# input: id dir name unit - the deploy, its folder, the run, and its unit
# input: run_script limit - the run's program, and the seconds that it may take, or 0
# input: clean_shell - the script that starts a program in our own environment
# input: toplevel to_boot - the system and, if that is a specialisation, its base
# input: boot_id running - the host's boot and system when the deployer decided on this run
# input: again - 1 if an earlier session was lost before the deployer saw the run begin
# input: accepts - 1 if the activation of this deploy went well, which nobody has told the host yet
# input: needs_root - 1 to protect the system from the garbage collector
# optional: early_unit early_script - the unit and program of the boot entry's run, if that follows this one
# optional: back_unit back_script old old_shell - the guard's unit, program, system and clean_shell
# optional: keep_script - the program keep.sh, if the guard may keep this activation for a deployer that is killed
# optional: settles - the folder of the guard whose steps this run settles
# optional: copies - the modules that have copied data for this system
# optional: hold_id hold_script - set if the deploy has locked the host; see deploy/hold.sh

# start_early: starts the unit of the boot entry's run while we still find out whether it may begin. Until begin_early it only waits.
# Call it in the background.
start_early() {
    [ -n "${early_unit:-}" ] || return 0
    exec >/dev/null 2>&1
    write_run boot.early "${early_script:-}" "$to_boot" && start_unit boot.early "$early_unit" 0 && return 0
    rm -f "$dir/boot.early" "$dir/boot.refused"
}

# begin_early: lets the run $name begin if its unit waits for that. Fails when none does.
begin_early() {
    [ -e "$dir/$name.early" ] && ln "$dir/$name.early" "$dir/$name.sh" 2>/dev/null || return 1
    : <>"$dir/$name.wake"
    say unit "$unit"
}

has_guard() { [ -n "${back_unit:-}" ]; }

# prepare: writes the files of the run and its guard, and protects the system. It prints "collected" if it is too late for that.
prepare() {
    umask 077
    [ "$accepts" = 0 ] || accept
    write sh "$clean_shell$newline" && write_run "$name.sh" "$run_script" "$toplevel" || return 1
    if has_guard; then
        write old-sh "${old_shell:-}$newline" && write_run back.sh "${back_script:-}" "${old:-}" || return 1
        [ -z "${keep_script:-}" ] || write keep.sh "${hold_script:-}$keep_script" || return 1
    fi
    [ "$needs_root" = 1 ] || return 0
    if [ ! -L "$root_prefix$id" ]; then
        sweep_roots
        [ -d /nix/var/nix/gcroots ] || mkdir -p /nix/var/nix/gcroots || return 1
        ln -sfn "$to_boot" "$root_prefix$id" || return 1
    fi
    # Until now nothing may have kept a system that the probe has seen.
    [ -e "$to_boot" ] && [ -e "$toplevel/bin/switch-to-configuration" ] && return 0
    echo collected
    return 1
}

# wait_for_lost_session: the earlier session may still be about to start the run.
wait_for_lost_session() {
    for _ in 1 2 3; do
        [ ! -e "$dir/$name.log" ] || break
        sleep 2
    done
}

has_rebooted() {
    local boot
    read -r boot </proc/sys/kernel/random/boot_id
    [ "$boot" != "$boot_id" ]
}

is_claimed() { [ -L "$dir/$name.claim" ]; }

# claim: makes a link that only one session can make. That session starts the run.
claim() {
    clock
    ln -s "$now" "$dir/$name.claim" 2>/dev/null
}

# is_superseded: whether the earlier session never came here, and another deploy has switched the host since. Where it did come
# here, the later activation wins. The boot entry's run checks this itself.
is_superseded() { [ "$again" = 1 ] && ! is_claimed && [ "$(readlink -e /run/current-system)" != "$running" ]; }

# join_run: repeats what the session that has claimed the run has said. Fails if the run did not start.
join_run() {
    if [ -s "$dir/$name.refused" ]; then
        cat "$dir/$name.refused"
        return 1
    fi
    say unit "$unit"
}

# start_run: succeeds if there is a run to follow.
start_run() {
    local words
    if has_rebooted; then return 1; fi
    if is_superseded; then
        say superseded yes
        return 1
    fi
    if [ ! -d "$dir" ] && ! words=$(umask 077; exec mkdir -p "$dir" 2>&1); then
        say not-scheduled "$words"
        return 1
    fi
    if ! claim; then
        join_run
        return
    fi
    if [ -d "${settles:-}" ] && ! settle_guard "$settles"; then
        refuse "$name" 'the steps before it had cut the host off'
        return 1
    fi
    # shellcheck disable=SC2086 # a list of names
    if [ -n "${copies:-}" ] && ! words=$(claim_copies $copies); then
        refuse "$name" "$words"
        say copy-outdated yes | tee -a "$dir/$name.refused" 2>/dev/null
        return 1
    fi
    if begin_early; then
        [ "$accepts" = 0 ] || accept
        return 0
    fi
    if ! words=$(prepare 2>&1); then
        if [ "$words" = collected ]; then
            # The deployer copies the system again, and then starts this run again.
            say collected yes
            rm -f "$dir/$name.claim" "$dir/$name.sh"
        else
            refuse "$name" "$words"
        fi
        rm -f "$dir/back.sh"
        return 1
    fi
    [ "$name" != test ] || note_sshd
    if has_guard && ! words=$(start_guard); then
        # Without its guard the switch must not start.
        printf '%s\n' "$words" | tee "$dir/$name.refused" 2>/dev/null
        rm -f "$dir/$name.sh"
        return 1
    fi
    if ! start_unit "$name.sh" "$unit" "$limit"; then
        decide "$dir" confirmed # ends the guard
        return 1
    fi
}

[ "$again" = 0 ] || { wait_for_lost_session && withdraw_keep; }
is_claimed || ${hold_id:+hold} || exit # a session that only follows the run needs no lock
if start_run; then follow_run; fi
report_host
