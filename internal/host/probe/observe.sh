# Reads what this host is, runs and boots: see observe at the end. POSIX sh. It writes nothing,
# makes no connection, and leaves out what it can't read. Each process costs a millisecond, and
# whole fleets are probed at once, so the shell reads files itself where it can.
newline='
'

# say NAME VALUE: prints one fact on one line, whatever the value contains. Anybody on the host
# can shape some of the values.
say() {
    case $2 in *"$newline"*) set -- "$1" "$(printf '%s' "$2" | tr '\n\r' '  ')" ;; esac
    printf '%s %s\n' "$1" "$2"
}

# first_line FILE NAME: prints the first line of a file as a fact. Files of a toplevel lack the
# final newline; read fails there, but still reads.
first_line() {
    [ -r "$1" ] || return 1
    IFS= read -r line <"$1" || :
    [ -n "$line" ] && say "$2" "$line"
}

# leads_to LINK PATH: whether a link leads to a path, without a process.
# shellcheck disable=SC3013 # every sh knows -ef
leads_to() { [ "$1" -ef "$2" ]; }

# unwrap LINK: sets $unwrapped to a path that leads to the system of a generation. deploy-rs makes generations of a wrapper, in which
# the system's files are links.
unwrap() {
    unwrapped=$1
    [ ! -e "$1/deploy-rs-activate" ] || [ ! -L "$1/nixos-version" ] || { unwrapped=$(readlink -f "$1/nixos-version") && unwrapped=${unwrapped%/*}; }
}

# system_of LINK: prints the system of a generation.
system_of() { unwrap "$1" && readlink -f "$unwrapped"; }

# unseen_boot: succeeds if a deploy has rebooted the host into the running system, and none has seen how that ended.
unseen_boot() {
    [ -r /nix/var/deploy-ssh-reboot ] && read -r _ rebooted_into </nix/var/deploy-ssh-reboot &&
        leads_to /run/booted-system "$rebooted_into" && leads_to /run/current-system "$rebooted_into"
}

# old_secrets: sets $old_secrets to the system whose secrets the host has kept, or is bringing back; see package placement.
old_secrets() {
    for kept in "${root:-}"/run/deploy-ssh-secrets/.old/text/* "${root:-}/run/deploy-ssh-secrets/.old/text/.outside" \
        "${root:-}/run/deploy-ssh-secrets/.old/again"; do
        [ -e "$kept" ] && read -r old_secrets 2>/dev/null <"${root:-}/run/deploy-ssh-secrets/.old/system" && return
    done
    return 1
}

# links TOPLEVEL: prints where the links to the host's systems lead, and which parts of the wanted
# system need a reboot. One readlink resolves all of them.
links() {
    names='' paths='' to_compare=''
    add_link() { [ -e "$2" ] && names="$names $1" paths="$paths $2"; }
    add_link running "$root/run/current-system"
    add_link booted "$root/run/booted-system"
    unwrap "$root/nix/var/nix/profiles/system"
    add_link profile "$unwrapped"
    [ "$unwrapped" = "$root/nix/var/nix/profiles/system" ] || say wrapped yes
    # Who has booted a specialisation of the wanted system has chosen its kernel.
    if [ -e "$root/run/booted-system/kernel" ] && ! specialises "$root/run/booted-system" "$1"; then
        first_line "$root/run/booted-system/kernel-params" booted-kernel-params
        for part in kernel initrd kernel-modules; do
            add_link booted-$part "$root/run/booted-system/$part"
        done
        to_compare=$1
    fi
    [ -n "$paths" ] || return 0
    # readlink prints no line for a link that has just gone, and the others would get wrong names.
    # shellcheck disable=SC2086 # a list of paths
    targets=$(
        set -f # a store path can have a ?
        readlink -f $paths
    ) || return 0
    # shellcheck disable=SC2086 # a list of names
    set -- $names
    while IFS= read -r target; do
        [ "$1" = running ] && current=$target
        [ "$1" = profile ] && in_profile=$target
        say "$1" "$target"
        shift
    done <<END
$targets
END
    [ -z "$to_compare" ] || say_unbooted needs-reboot "$to_compare"
    return 0
}

# switches: prints who has the switch's lock, as "lock-holder WHO". Unless that is a switch, it prints the
# lists that an interrupted switch has left in /run/nixos, each as "list NAME"; a switch that still
# runs has such lists, too. This is one answer, so that a switch which ends between two questions
# doesn't pass for one that left nothing.
switches() {
    holder=$(lock_holder)
    # A switch can begin after its lock was checked and before its lists were.
    for _ in 1 2; do
        lists=
        for list in start-list restart-list reload-list; do
            [ -s "/run/nixos/$list" ] && lists="$lists $list"
        done
        [ -n "$lists" ] || break
        holder=$(switching) && may_be_a_switch && lists= && break
    done
    [ -z "$holder" ] || say lock-holder "$holder"
    for list in $lists; do say list "$list"; done
    ! switch_is_unfinished || switch_jobs running | head -n 20 | while read -r _ type unit; do say switch-job "$type of $unit"; done
}

# failed_units: prints the failed units, one a line, with those that wait for their next restart
# after a failure. Fails with the reason when systemd doesn't list them, so that this doesn't pass
# for "none". It doesn't ask systemd again when look has just done so.
failed_units() {
    case ${states:-} in
    *' ActiveState=failed'* | *' SubState=auto-restart'*)
        printf '%s\n' "$states" | sed -nE '/ ActiveState=failed/s/ .*//p;/ SubState=auto-restart/{/ Result=/s/ .*//p;}'
        return 0
        ;;
    ?*) return 0 ;;
    esac
    listed=$(timeout 30 systemctl --state=failed,auto-restart --plain --no-legend --no-pager --full list-units 2>/dev/null) || {
        # The second call is for the message alone: in the list it would pass for units.
        listed=$(timeout 30 systemctl --state=failed --no-legend --no-pager list-units 2>&1 >/dev/null)
        printf '%s\n' "${listed:-systemctl gave no answer within 30 s}"
        return 1
    }
    [ -n "$listed" ] && printf '%s\n' "$listed" | while read -r unit _ active _; do
        [ -n "$unit" ] || continue
        [ "$active" = activating ] && [ "$(timeout 10 systemctl -P Result show "$unit")" = success ] && continue
        printf '%s\n' "$unit"
    done
    return 0
}

# deploys: prints the runs that have a record here, each as "ID NAME STATE EXIT-STATUS TOPLEVEL". A
# crash or a reboot has cut off a run that has neither a result nor a unit. A way back that waits
# for a confirmation has done nothing yet.
deploys() {
    for run in /run/deploy-ssh/*/; do
        id=${run%/} id=${id##*/}
        for name in test boot dry-activate back; do
            [ -e "$run$name.sh" ] || continue
            status=-
            if [ -e "$run$name.result" ]; then
                state=ended
                while read -r key value; do
                    [ "$key" = exit-status ] && status=$value
                done <"$run$name.result"
            elif [ "$run$name" = "${own_run:-}" ] || [ -L "/run/systemd/units/invocation:deploy-ssh-$id-$name.service" ]; then
                state=running
            else
                case $(timeout 10 systemctl -P ActiveState show "deploy-ssh-$id-$name.service" 2>/dev/null) in
                active | activating | deactivating) state=running ;;
                *) state='cut' ;;
                esac
            fi
            decided=
            [ $name = back ] && [ -L "${run}decided" ] && decided=$(readlink "${run}decided")
            case $name,$state,$decided in
            back,*,confirmed) state=confirmed status=- ;;
            back,running,) state=waiting ;;
            back,ended,) state='cut' status=- ;;
            esac
            of=
            [ -r "$run$name.toplevel" ] && IFS= read -r of <"$run$name.toplevel"
            say run "$id $name $state ${status:--} $of"
            case $name,$state in test,running | boot,running) origin_of "$of" ;; esac
        done
    done
}

# failures: prints the failed units as facts.
failures() {
    if units=$(failed_units); then
        say units-read yes
        [ -n "$units" ] || return 0
        printf '%s\n' "$units" | while read -r unit; do say failed "$unit"; done
        # shellcheck disable=SC2086 # a list of names
        explain_failures $units
    else
        say units-error "$(printf '%s' "$units" | head -n 1)"
    fi
}

# params TOPLEVEL: prints its kernel parameters, which may lack the final newline. NixOS makes a plain file. A link
# is not read, because a map that nobody trusts yet can lead it to a device.
params() {
    line=
    [ -r "$1/kernel-params" ] && [ ! -L "$1/kernel-params" ] && { IFS= read -r line <"$1/kernel-params" || :; }
    printf '%s' "$line"
}

# observe TOPLEVEL: prints all facts of this host on its way to a system, each as "NAME VALUE".
observe() {
    root='' current='' in_profile=''
    # It comes first: after a newer version, the deployer reads no further.
    first_line /nix/var/deploy-ssh-version state-version
    say_hold # ahead of all that a deploy changes, so that a free host was free when that was read
    links "$1"
    # Nix, systemd and /proc/locks take longer than all the rest, which waits in a variable so that no line is torn.
    # An interrupted copy leaves a path, too. Only the store's database knows whether it is whole.
    if [ "$1" = "$current" ]; then
        say valid yes
    elif [ -e "$1" ]; then
        # Lix takes even root to its daemon, which a rollback may be meant to repair.
        [ -w /nix/var/nix/db ] && store_kind=local || store_kind=auto
        NIX_REMOTE=${NIX_REMOTE:-$store_kind} timeout 60 nix-store --check-validity "$1" 2>/dev/null && say valid yes &
    fi
    failures &
    switches &
    rest_of_host=$(specialisations "$1"; observe_rest)
    wait
    printf '%s\nobserved yes\n' "$rest_of_host"
}

# compatibility TOPLEVEL PREFIX: prints what can keep a host from switching from or to a system.
compatibility() {
    first_line "$1/init-interface-version" "${2}interface"
    if [ -r "$1/switch-inhibitors" ]; then
        all=
        while IFS= read -r line || [ -n "$line" ]; do all=$all$line; done <"$1/switch-inhibitors"
        say "${2}inhibitors" "$all"
    fi
    # The secrets that its services need; see nix/secrets.nix.
    [ -r "$1/etc/deploy-ssh-secrets" ] || return 0
    read -r all <"$1/etc/deploy-ssh-secrets"
    for needed in $all; do
        say "${2}needs-secret" "$needed"
        [ -e "/run/deploy-ssh-secrets/$needed" ] || say "${2}lacks-secret" "$needed"
    done
}

observe_rest() {
    while read -r key _ effective _; do
        [ "$key" = Uid: ] && say uid "$effective" && break
    done </proc/self/status
    names=$(uname -nm)
    say hostname "${names% *}"
    first_line /run/current-system/etc/hostname system-hostname
    say machine "${names##* }"
    first_line /proc/sys/kernel/random/boot_id boot-id
    first_line /etc/machine-id machine-id
    first_line /run/systemd/container container
    { [ -e /etc/NIXOS ] || grep -Eqs '^ID="?nixos"?$' /etc/os-release; } && say nixos yes
    [ -d /run/systemd/system ] && say systemd yes
    link=$(readlink /nix/var/nix/profiles/system 2>/dev/null) && link=${link##*system-} && say generation "${link%-link}"
    link_times=$(stat --printf '%.9Y ' /run/current-system /run/booted-system /nix/var/nix/profiles/system 2>/dev/null) && say link-times "$link_times"
    for path in $(for tool in nix-store nix-daemon nix-env systemd-run flock; do command -v $tool; done); do
        say "tool-${path##*/}" "$path"
    done
    compatibility /run/current-system ''
    [ "$current" = "$in_profile" ] || origin_of "$current" /run/current-system
    origin_of "$in_profile" /nix/var/nix/profiles/system
    deploys
    [ ! -f /nix/var/deploy-ssh-rescue ] || head -n 20 /nix/var/deploy-ssh-rescue | while IFS= read -r line; do say rescue "$line"; done
    # Units that had failed before an activation that has not ended well.
    unproven=/run/deploy-ssh/failed-before
    [ -r $unproven ] || ! unseen_boot || unproven=/nix/var/deploy-ssh-reboot
    if [ -r $unproven ]; then
        {
            read -r systems
            say baseline "$systems"
            # The rest of the note is for unit_changes.
            while read -r unit state && [ -z "$state" ]; do [ -n "$unit" ] && say baseline-failed "$unit"; done
        } <$unproven
    fi
    steps_below "$root"
    secret_states
    ! old_secrets || say old-secrets "$old_secrets"
    # Units that have restarted for a change of secrets that has not ended well; see package placement.
    restarted=$root/run/deploy-ssh-secrets/.old/restarted
    [ ! -r "$restarted" ] || sed 's/ .*//' "$restarted" | sort -u | while read -r unit; do say secret-unit "$unit"; done
    boot_entry
    [ ! -e /nix/var/deploy-ssh-trial ] || say trial-left yes
    first_line /run/deploy-ssh/unmade-entry unmade-entry
}
