# Decides which units must restart or start after a change of the secrets.
# uses: uses.sh dependents.sh outside.sh host/probe/say.sh host/probe/units.sh host/probe/secrets.sh host/probe/secretusers.sh
# input: secrets_folder
# global: memo - the folder of the notes about the change
# global: uses - the units with a changed secret
# global: old - their starts from before the change, each as UNIT,RUN
# global: barred - the units that could not read their secret
# global: tried - the units that we have restarted before, except for finished jobs
# global: waiting - the services that wait for secrets; set by find_due
# global: described due - lines "UNIT STATE RUN" for all those units, and for the due ones; set by find_due

memo=$secrets_folder/.old
uses='' old='' barred='' tried=''

# read_notes FILE: adds the units of a note to $uses and $old, and sets $tried.
read_notes() {
    local unit run
    [ ! -e "$1" ] || while read -r unit run; do
        uses="$uses $unit" old="$old $unit,$run"
    done <"$1"
    [ ! -e "$memo/restarted" ] || tried=$(sed -E '/ (done|ended) /d; s/ .*//' "$memo/restarted" | tr '\n' ' ')
}

# find_due: also prints the units that should use a changed secret, but stay down.
find_due() {
    local more unit
    waiting=
    [ ! -e /etc/systemd/system/deploy-ssh-secrets.target ] || waiting=$(waiting_units) || return
    # shellcheck disable=SC2046,SC2086 # lists of names
    described=$(describe_uses $(printf '%s\n' $uses $waiting $tried | sort -u)) || return
    due=$(directly_due) && say_units_left_down || return
    more=$(left_behind) && add_due "$more" || return
    more=$(casualties failed) && add_due "$more" || return
    more=$(newly_supplied) && add_due "$more" || return
    more=$(idle_triggers) || return
    for unit in $(names_of "$more" inactive); do say stopped "$unit"; done
    [ -z "$more" ] || add_due "$(printf '%s\n' "$more" | grep ' failed ')"
}

# add_due LINES
add_due() { [ -z "$1" ] || due=${due:+$due$newline}$1; }

# directly_due: prints the lines of $described whose units are due.
directly_due() {
    local unit state run
    [ -z "$described" ] || printf '%s\n' "$described" | while read -r unit state run; do
        is_due "$unit" "$state" "$run" || continue
        # Another restart would make a slow start begin again, so we only wait for it.
        if [ "$state" = activating ] && ! is_outdated "$unit" "$run" && ! ran_at_change "$run"; then state=starting run=-; fi
        printf '%s %s %s\n' "$unit" "$state" "$run"
    done
}

say_units_left_down() {
    local unit state run
    [ -z "$described" ] || printf '%s\n' "$described" | while read -r unit state run; do
        has "$uses" "$unit" || continue
        case $state in
        absent) say absent "$unit" ;;
        inactive) is_due "$unit" "$state" "$run" || ! is_wanted "$unit" || say stopped "$unit" ;;
        esac
    done
}

# is_outdated UNIT RUN: whether that start of the unit had not got its present secret.
is_outdated() { has "$barred" "$1" || has "$old" "$1,$2"; }

# ran_at_change RUN: whether that start of a unit precedes the last change of the secrets.
ran_at_change() { grep -qsxF -e "$1" "$memo/running"; }

# is_due UNIT STATE RUN: whether we have yet to see the unit work with its present secret. An inactive one stays down, unless an earlier
# try of ours has left it so, or the boot could not start it. A finished job that nothing wants reads its secret when it runs next.
is_due() {
    case $2 in
    skipped) ;;
    absent) return 1 ;;
    inactive | deactivating) has "$tried" "$1" || { [ "$3" = - ] && has "$uses" "$1" && is_wanted "$1"; } ;;
    failed | restarting) has "$uses $tried" "$1" ;;
    activating) has "$tried" "$1" || is_outdated "$1" "$3" ;;
    done | ended)
        [ "$2" = ended ] && has "$tried" "$1" && return # a daemon that has quit
        is_outdated "$1" "$3" && is_wanted "$1"
        ;;
    *) is_outdated "$1" "$3" ;;
    esac
}

# casualties STATE: prints the wanted dependents in this state, if a failed deploy has left unproven secrets. That deploy may have
# brought them down, and its notes are gone. A secret outside our folder can start them before we have looked.
casualties() {
    local needy
    { [ -e "$secrets_folder/.unproven" ] || [ -n "$(placed_outside)" ]; } && [ ! -e "$memo/again" ] || return 0
    # shellcheck disable=SC2086 # a list of names
    needy=$(dependents "$runs|failed|$1" $uses) || return
    wanted_beside "$due" "$(printf '%s\n' "$needy" | grep " $1 ")"
}

# left_behind: prints "UNIT STATE RUN" for the wanted dependents that run since before the change, although their unit has started
# since, as in a switch. systemd passes on only a restart.
left_behind() {
    local listed needy unit state run
    [ -e "$memo/running" ] || return 0
    listed=${due:+$(names_of "$due" | tr '\n' ' ')}
    set --
    for unit in $(names_of "$described" "$runs|done|ended"); do
        ! has "$uses" "$unit" || has "$listed" "$unit" || set -- "$@" "$unit"
    done
    # shellcheck disable=SC2046 # a list of names
    needy=$(dependents "$runs" "$@") && needy=$(describe_uses $(names_of "$needy")) || return
    [ -z "$needy" ] || printf '%s\n' "$needy" | while read -r unit state run; do
        has "$listed" "$unit" || ! ran_at_change "$run" || ! is_wanted "$unit" || printf '%s %s %s\n' "$unit" "$state" "$run"
    done
}

# waiting_units: prints the services that wait for secrets; see nix/secrets.nix. Of a template, systemd lists an instance with the
# target's name, and this prints the loaded instances.
waiting_units() {
    local listed
    listed=$(related Wants deploy-ssh-secrets.target) && with_instances "$listed"
}

# with_instances UNITS: prints these, with the loaded instances in the place of each template.
with_instances() {
    local unit loaded instance
    for unit in $1; do
        case $unit in
        *@deploy-ssh-secrets.service | *@.service)
            loaded=$(list_units) || return
            printf '%s\n' "$loaded" | while read -r instance _; do
                case $instance in "${unit%%@*}"@*.service) printf '%s\n' "$instance" ;; esac
            done
            ;;
        *) printf '%s\n' "$unit" ;;
        esac
    done
}

# idle_triggers: prints the wanted sockets, paths and timers that are down with a due service. systemd gives up on one whose
# service doesn't start. A stopped socket counts as failed, because it can't start once we have started its service.
idle_triggers() {
    local down triggers
    down=$(names_of "$due" 'skipped|failed')
    [ -n "$down" ] || return 0
    # shellcheck disable=SC2086 # lists of names
    triggers=$(related TriggeredBy $down) && triggers=$(describe_uses $triggers) || return
    wanted_beside "$due" "$(printf '%s\n' "$triggers" | sed -nE 's/[.]socket inactive /.socket failed /; / (failed|inactive) /p')"
}

# filled_in: prints the paths of the secrets that we have placed where the host had none, or only an unproven one.
filled_in() {
    local file
    for file in $(grep -sx '[0-9]*' "$memo/placed" | xargs -r -n 1 find "$secrets_folder" -maxdepth 1 -inum) $(placed_outside); do
        is_listed "$file" "$file" "$memo/placed" || continue
        kept_as "$file"
        if [ ! -e "$kept" ] || is_listed "$kept" "$file" "$secrets_folder/.unproven"; then printf '%s ' "$file"; fi
    done
}

# newly_supplied: prints "UNIT STATE RUN" for the wanted services that name such a secret, and have failed or were skipped.
newly_supplied() {
    local files users file unit
    files=$(filled_in)
    [ -n "$files" ] || return 0
    users=$(secret_users /run/current-system/etc/systemd/system "$files" | while read -r _ file unit; do
        if has "$files" "$file"; then printf '%s\n' "$unit"; fi
    done | sort -u)
    # shellcheck disable=SC2086 # a list of names
    users=$(with_instances "$users") && users=$(describe_uses $users) || return
    wanted_beside "$due" "$(printf '%s\n' "$users" | grep -E ' (failed|skipped) ')"
}
