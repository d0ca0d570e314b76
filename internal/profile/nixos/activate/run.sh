# Runs switch-to-configuration inside the transient unit, again and again while somebody else
# holds its lock. The deployer sets in front of this:
#   id, dir, name      the deploy, its directory, and the run: test, boot, dry-activate or back
#   action, toplevel   what switch-to-configuration is asked to do, and of which system
#   running            what ran when the deployer decided on this run
#   generation         the generation of the system profile that leads to $toplevel, or 0
#   new_generation     1 to make a new one all the same
#   state_version      the version of what deploy-ssh leaves on a host
#   stamp, rollback    what the host remembers of this deploy; 1 if it is a rollback
#   change             what the run adds to the host's history, or nothing; see history.sh
#   install, surplus   1 to install the boot loader itself anew; generations to remove, see generations.sh
#   installer_of       the system whose boot loader a boot run installs, if not that of $toplevel; see run_installer
#   attempts interval  how often to try the lock, and how many seconds apart
#   retracts           1 on the way back from an accepted activation; see baseline
#   no_check, fresh    1 to skip the system's pre-switch checks; 1 when the last deploy ended well
#   confirm, test_unit, undone, restore   for the way back: see wait_for_confirmation; the new system; a script that
#                      brings back what belongs to the old one
uptime
started=$at # for note_clock

# wait_to_begin: the unit of this run was started early. Whoever takes the script away before begin_early links
# it to its name ends the run; at last it does so itself.
wait_to_begin() {
    clock
    deadline=$((now + 600))
    until [ -e "$dir/$name.sh" ]; do
        clock
        [ "$now" -lt $deadline ] || rm -f "$dir/$name.early"
        [ -e "$dir/$name.early" ] || [ -e "$dir/$name.sh" ] || exit 0
        nap 0.5 "$dir/$name.wake"
    done
}
method=${1:-} # see try_rollback
if [ "$name" = back ] && [ -z "$method" ]; then
    wait_for_confirmation
    rescue
fi
[ -e "$dir/$name.sh" ] || wait_to_begin
# The hold lasts as long as the run, and never keeps the host from going back.
[ "$name" != back ] || hold_id=
${hold_id:+keep_hold}

NIXOS_INSTALL_BOOTLOADER=$install
export NIXOS_INSTALL_BOOTLOADER
[ "$no_check" = 1 ] && NIXOS_NO_CHECK=1 && export NIXOS_NO_CHECK
base=/run/deploy-ssh
log=$dir/$name.log

# take_turn: takes the lock of deploy-ssh itself, which keeps two deploys from taking turns with
# each other's tries. This unit holds it, so a lost connection doesn't free it. No child does.
take_turn() {
    command -v flock >/dev/null || return 0
    flock -n 9
    # Only 1 means that somebody else has it. mksh passes no descriptor on: then there is no such lock.
    [ $? = 1 ] && return 1
    printf '%s\n' "$id $name $toplevel" >$base/holder
}

# set_profile: makes the system profile lead to $toplevel, unless somebody else has switched the
# host since the deployer decided on this run. This happens under the lock, so that each of two
# deploys sets the profile and makes its boot entry in one go.
profile_set=no replaced=
set_profile() {
    profile=/nix/var/nix/profiles/system
    target=$(system_of $profile)
    if [ "$(readlink -e /run/current-system)" != "$running" ] || { [ $profile_set = yes ] && [ "$target" != "$toplevel" ]; }; then
        echo 'Error: somebody else has switched the host or set its system profile meanwhile'
        say superseded yes >"$dir/$name.why"
        return 1
    fi
    # Until the boot loader has ended well, the profile doesn't prove what a reboot starts.
    printf '%s\n' "$toplevel" >$base/unmade-entry
    [ $profile_set = yes ] || replaced=$target
    profile_set=yes
    if [ "$new_generation" = 1 ]; then
        set -- --set "$toplevel"
    elif [ "$target" = "$toplevel" ]; then
        return 0
    elif [ "$generation" -gt 0 ] && [ "$(system_of "$profile-$generation-link")" = "$toplevel" ]; then
        set -- --switch-generation "$generation"
    else
        set -- --set "$toplevel"
    fi
    # Without NIX_REMOTE, Lix takes even root to its daemon, which may be broken.
    words=$(NIX_REMOTE=${NIX_REMOTE:-local} timeout 300 nix-env -p $profile "$@" 2>&1 9>&-) && return 0
    printf 'Error: setting the system profile: %s\n' "$words"
    say profile-error "${words:-nix-env failed without a message}" >"$dir/$name.why"
    return 1
}

# run_installer: installs the boot loader of $installer_of with $toplevel as its default entry, which switch-to-configuration
# can't be asked for. Like that program, it takes the lock, passes the default system as an argument, and syncs the store.
# It returns only if it can't tell that system's installer.
run_installer() {
    installer=$(sed -n "s/^export INSTALL_BOOTLOADER='\(.*\)'\$/\1/p; /<<'EOFBOOTLOADER/{n;p;}" "$installer_of/bin/switch-to-configuration")
    [ -n "$installer" ] || return 0
    mkdir -p /run/nixos && exec 9>>/run/nixos/switch-to-configuration.lock
    flock -n 9 || { echo 'Could not acquire lock' && exit 1; }
    # shellcheck disable=SC2086 # a command with its arguments
    $installer "$toplevel" 9>&- || { echo 'Failed to install bootloader' && exit 1; }
    sync -f /nix/store
    exit
}

# keep_observation: records the host at the end of a boot entry's run, while the lock is still
# held. A later probe can show what another deploy has done.
# A service that died after it had said that it is ready may run again by now.
keep_observation() {
    own_run=$dir/$name
    {
        # shellcheck disable=SC2046 # one word for each service
        [ -s "$dir/started" ] && crashed $(cat "$dir/started") | while read -r unit; do say failed "$unit"; done &
        seen=$(observe "$toplevel")
        wait
        [ -z "$replaced" ] || say trial "replaced $replaced"
        printf '%s\n' "$seen"
    } >"$dir/$name.found.new" 2>/dev/null && mv "$dir/$name.found.new" "$dir/$name.found"
}
# release_undone: after a rollback, lets the garbage collector have the system that was undone, also without a deployer. The undo of
# an unfinished step may still need it.
release_undone() {
    root=/nix/var/nix/gcroots/deploy-ssh-$id last=/nix/var/nix/gcroots/deploy-ssh-copy/last
    leads_to /run/current-system "$toplevel" && [ ! -e /nix/var/deploy-ssh/steps ] || return 0
    ! specialises "$toplevel" "$root" || return 0
    provides_etc "$toplevel" || ! provides_etc "$root" || return 0
    ! leads_to $last "$root" || rm -f $last
    rm -f "$root"
}
case $name in
back) trap release_undone EXIT ;;
boot) trap keep_observation EXIT ;;
# Somebody may take the host back to the old system before the deployer probes it.
test) trap 'say reached "$(readlink -f /run/current-system)" >"$dir/$name.why"' EXIT ;;
esac

# other_holder: prints who holds a lock that this run needs. Fails when nobody does, and then
# this run has the lock of deploy-ssh.
other_holder() {
    lock_holder && return 0
    take_turn && return 1
    printf 'deploy-ssh run %s\n' "$(cat $base/holder 2>/dev/null)"
}

# logged_since BYTE TEXT: whether a line of the log after that byte begins with TEXT.
logged_since() { tail -c "+$(($1 + 1))" "$log" | grep -q "^$2"; }

# user_left STATUS BYTE: whether a switch whose log starts after BYTE failed only because a user logged out meanwhile. It says
# so once for each exit status. After a user's last session, logind lists the user for some seconds longer than the user's
# systemd runs, which gives status 4. If the user is gone between the list and the questions about it, the switch stops
# half-way with status 1, and the next one finishes its work. See "Reload user units" in switch-to-configuration-ng.
user_left() {
    case $user_retried in *"$1"*) return 1 ;; esac
    case $1 in
    1) logged_since "$2" 'Error: Failed to get GID for ' || logged_since "$2" 'Error: Failed to get runtime directory for ' ;;
    4) logged_since "$2" 'warning: user activation for ' ;;
    *) false ;;
    esac || return 1
    ! logged_since "$2" 'warning: the following units failed: ' && ! logged_since "$2" 'Failed to ' && user_retried=$user_retried$1
}

# note_progress STATUS BYTE: takes back NAME.began if this switch, whose log starts after BYTE, and all before it have refused to begin.
progressed=no
note_progress() {
    [ "$link" = "$(current_link)" ] || progressed=yes
    [ "$1" = 100 ] || logged_since "$2" 'Pre-switch checks failed' || logged_since "$2" 'Could not acquire lock' || progressed=yes
    [ $progressed = yes ] || rm -f "$dir/$name.began"
}

try=0
list_moved=no user_retried=
exec 9>>$base/lock
while :; do
    try=$((try + 1))
    printf '%s\n' $try >"$dir/$name.tries"
    if ! who=$(other_holder); then
        if ! ${hold_id:+hold}; then
            say superseded yes >"$dir/$name.why"
            exit 76
        fi
        [ $try = 1 ] || rm -f "$dir/$name.locked" "$dir/$name.unloaded"
        [ "$action" = test ] && active_sockets >"$dir/sockets" 9>&- &
        case $name in
        test)
            note_clock 9>&- &
            baseline || exit 77
            [ ! -e /nix/var/deploy-ssh-rescue ] || rm -f /nix/var/deploy-ssh-rescue
            ln -sfn $$ "$dir/test.began" &
            ;;
        back)
            case $(readlink -f /run/current-system) in
            "$undone" | "$toplevel") ;;
            *)
                echo 'Error: somebody has switched to another system meanwhile, so the host stays there'
                exit 76
                ;;
            esac
            ln -sfn $$ "$dir/back.began"
            wait # for the list of sockets
            prepare_rollback "$method" 9>&-
            method=switch
            ;;
        boot) prepare_installer || exit ;;
        esac
        case $name in
        test | boot)
            record_change "$name" 9>&- &
            leave_stamp 9>&- 2>/dev/null || echo "deploy-ssh: could not note in $origins who deploys this system"
            change=
            ;;
        esac
        before=0
        [ -s "$log" ] && before=$(stat -c %s "$log")
        wait
        unit_clock
        link=$(current_link)
        (
            unset LC_ALL # The system's own messages stay in the host's language.
            [ -z "$installer_of" ] || run_installer
            exec "$toplevel/bin/switch-to-configuration" "$action" 9>&-
        )
        status=$?
        if [ "$action" = test ]; then
            restart_moved_sockets "$(cat "$dir/sockets")" "$at" 9>&- &
            plan_unloaded_units "$at" "$link"
            wait
            if [ "$name$status" = test0 ]; then
                : >"$dir/$name.good" # Who follows the run needn't wait for its end.
                [ ! -p "$dir/$name.wake" ] || : <>"$dir/$name.wake"
            fi
        fi
        if [ $status = 0 ]; then
            [ "$name" = boot ] && rm -f $base/unmade-entry "$profiles"/deploy-ssh-removed-*
            exit 0
        fi
        [ -z "$surplus" ] || restore_generations
        [ "$name" != test ] || forget_refused $status "$before"
        [ "$action" != test ] || note_progress $status "$before"
        # An interrupted switch can leave a unit to reload that this system doesn't have. Every
        # switch fails on it until the list is gone.
        if [ $list_moved = no ] && [ -s /run/nixos/reload-list ] && logged_since "$before" 'Error: Failed to get unit '; then
            list_moved=yes
            printf 'deploy-ssh: moved /run/nixos/reload-list aside, which an interrupted switch left; it names: %s\n' "$(tr '\n' ' ' </run/nixos/reload-list)"
            mv /run/nixos/reload-list "$dir/reload-list" && continue
        fi
        if user_left $status "$before"; then
            echo 'deploy-ssh: only the activation for a user failed, who may have just logged out; trying once more in 12 s'
            sleep 12 9>&- && continue
        fi
        # The text decides, because exit code 11 has another meaning, too.
        if ! logged_since "$before" 'Could not acquire lock'; then
            name_users_without_systemd "$before"
            exit $status
        fi
        who=$(other_holder || lock_heir) || who=
    fi
    # Written before the wait, so that it is there when a time limit ends the wait.
    printf '%s\n' "$who" >"$dir/$name.locked"
    [ $try -ge "$attempts" ] && exit 75
    [ $try = 1 ] && printf 'deploy-ssh: waiting for the lock of switch-to-configuration, held by %s\n' "${who:-a process that has just ended}"
    sleep "$interval" 9>&-
done
