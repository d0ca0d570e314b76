# One try of the guard to switch to the old system.
#
# uses: direct.sh rescue.sh switching/stop.sh switching/switch.sh switching/turn.sh switching/units.sh loginpath/picture.sh
# uses: probe/health.sh probe/specialisations.sh probe/systems.sh
# input: id dir - the deploy and its folder
# input: toplevel undone - the old system, and the new one
# input: restore - a script that brings back the old system's secrets
# optional: guard_hold_id - set if the deploy has locked the host; see deploy/hold.sh
# global: hold_id - cleared, because the deploy's lock must never keep the host from rolling back
# global: secret_users - for the script that restores the secrets

# switch_back switch|unblock|direct: returns the status of the switch. It needs a process of its own.
switch_back() {
    local method="$1"
    hold_id=
    begin_run
    trap release_undone EXIT

    while :; do
        await_turn

        exec_note_sockets 9>&- &
        if runs_third_system; then
            echo 'Error: somebody has switched to another system meanwhile, so the host stays there'
            return 76
        fi
        ${guard_hold_id:+seize_hold "$dir/seized"}
        ln -sfn $$ "$dir/back.began"
        wait # for the list of sockets
        prepare_rollback "$method" 9>&-
        method=switch

        if activate_system; then return 0; fi

        note_progress
        prepare_retry || return "$switch_status"
    done
}

runs_third_system() { case $(readlink -f /run/current-system) in "$undone" | "$toplevel") false ;; esac; }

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

# restore_secrets: runs in a subshell, because the script may exit. If that restores any, it lists their users in a file.
# shellcheck disable=SC2034 # for that script
restore_secrets() (secret_users=$dir/secret-users && eval "$restore")

# release_undone: lets the garbage collector have the system that was undone, also without a deployer. The undo of an unfinished
# step may still need it.
release_undone() {
    local gc_root="/nix/var/nix/gcroots/deploy-ssh-$id" last=/nix/var/nix/gcroots/deploy-ssh-copy/last
    leads_to /run/current-system "$toplevel" && [ ! -e /nix/var/deploy-ssh/steps ] || return 0
    ! specialises "$toplevel" "$gc_root" || return 0
    provides_etc "$toplevel" || ! provides_etc "$gc_root" || return 0
    ! leads_to $last "$gc_root" || rm -f $last
    rm -f "$gc_root"
}
