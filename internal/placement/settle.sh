# Gives late secrets their owners, restarts the units that still use an old secret, starts those that have waited for
# one, waits until services are steady, and reads the host on its way to $toplevel. It prints each of these units as
# "restarted UNIT BEFORE AFTER", and those that should use a changed secret and can't run as "absent UNIT".
# "broken UNIT" is one that has failed during such restarts, also those of an earlier try.

# has LIST WORD: whether the list has this word.
has() { case " $1 " in *" $2 "*) ;; *) return 1 ;; esac; }

# is_due UNIT STATE RUN: whether nobody has seen the unit work with its present secret. Nobody has meant to run one that is
# inactive, unless a try of ours to restart it was cut off.
is_due() {
    case $2 in
    skipped) ;;
    inactive) has "$tried" "$1" ;;
    absent | deactivating | done) return 1 ;;
    failed) has "$uses $tried" "$1" ;;
    restarting) has "$uses" "$1" ;;
    *) has "$barred" "$1" || has "$old" "$1,$3" ;;
    esac
}

# related PROPERTIES UNIT...: prints the units that these properties name. systemctl quotes a name with a backslash.
related() {
    properties=$1
    shift
    timeout 30 systemctl -P "$properties" show -- "$@" | sed 's/"//g; s/\\\\/\\/g'
}

# dependents UNIT...: prints the services that systemd stops with these, also by way of other units, if an active target wants them.
dependents() {
    known=$*
    while [ $# -gt 0 ]; do
        next=
        for unit in $(related RequiredBy,BoundBy,ConsistsOf "$@"); do
            case $unit in *.target) continue ;; esac # every service requires one of the boot's
            has "$known" "$unit" || known="$known $unit" next="$next $unit"
        done
        # shellcheck disable=SC2086 # a list of names
        set -- $next
        for unit; do case $unit in *.service) ! is_wanted "$unit" || printf '%s\n' "$unit" ;; esac; done
    done
}

is_wanted() {
    for by in $(related WantedBy,RequiredBy "$1"); do
        case $by in *.target) ! timeout 10 systemctl -q is-active -- "$by" || return 0 ;; esac
    done
    return 1
}

# with_dependents: passes lines "UNIT STATE" on, and adds their dependents that run, or that have waited since the boot for one that is
# down. A failed restart leaves the first kind down, and a good one doesn't start the second.
with_dependents() {
    units='' down=''
    while read -r unit state; do
        printf '%s %s\n' "$unit" "$state"
        units="$units $unit"
        case $state in failed | skipped | inactive) down="$down $unit" ;; esac
    done
    # shellcheck disable=SC2046,SC2086 # lists of names
    needy=$(describe_uses $(dependents $units)) || return
    # shellcheck disable=SC2086 # a list of names
    [ -z "$needy" ] || blocked=$(dependents $down | tr '\n' ' ')
    printf '%s\n' "$needy" | while read -r unit state run; do
        case $state,$run in active,* | reloading,* | restarting,*) ;; inactive,-) has "$blocked" "$unit" || continue ;; *) continue ;; esac
        printf '%s %s\n' "$unit" "$state"
    done
}

# uses are units with a changed secret, old those of them, each as UNIT,RUN, that run since before the change, barred those that
# could not read it, and tried those that we have restarted.
uses='' old='' barred='' tried='' notes=./.old/units
if [ -e "$secrets_folder" ]; then
    enter there && one_at_a_time || exit
    if [ -e ./.old/again ]; then
        notes=./.old/again # The old secrets are back, and so are their owners.
    else
        late=
        while read -r name owner group mode _ _ units; do
            if [ -z "$name" ] || [ ! -f "./$name" ]; then
                continue
            elif ! resolve; then
                late=1
            elif ! as_wanted "./$name"; then
                own "./$name" || exit
                barred="$barred $units" uses="$uses $units"
            fi
        done <<END
$secrets
END
        [ -n "$late" ] || [ ! -e ./.late ] || rm -f ./.late
    fi
    [ ! -e "$notes" ] || while read -r unit run; do
        uses="$uses $unit" old="$old $unit,$run"
    done <"$notes"
    [ ! -e ./.old/restarted ] || tried=$(tr '\n' ' ' <./.old/restarted)
fi
# The module for NixOS lists there what waits for secrets.
waiting=$(timeout 30 systemctl -P Wants show deploy-ssh-secrets.target 2>/dev/null)

# shellcheck disable=SC2046,SC2086 # lists of names
all=$(describe_uses $(printf '%s\n' $uses $waiting $tried | sort -u)) || exit
due=$([ -z "$all" ] || printf '%s\n' "$all" | while read -r unit state run; do
    ! is_due "$unit" "$state" "$run" || echo "$unit $state"
done)
[ -z "$all" ] || printf '%s\n' "$all" | while read -r unit state _; do
    [ "$state" != absent ] || ! has "$uses" "$unit" || say absent "$unit"
done
if [ -n "$due" ]; then
    due=$(printf '%s\n' "$due" | with_dependents) || exit
    names=$(printf '%s\n' "$due" | sed 's/ .*//')
    [ ! -d ./.old ] || printf '%s\n' "$names" >>./.old/restarted
    failed_before=$(failed_units)
    # shellcheck disable=SC2086 # a list of names
    timeout 300 systemctl restart -- $names >&2
fi
exec 9>&-
# Without an activation's note every unit counts as changed, and systemd takes seconds to describe hundreds. Only a
# comparison of units needs that, or a wait for longer than a service is recent.
[ "$compares" = 1 ] || [ "$settle" -gt 10000 ] || scope=recent
# A service says that it is ready, and often uses its password only then.
[ -z "$due" ] || rest "$settle" >/dev/null
await_steady "$settle" >/dev/null
[ -z "$due" ] || printf '%s\n' "$due" | while read -r unit before; do
    after=$(describe_uses "$unit" | cut -d ' ' -f 2)
    # A unit that is still skipped has another condition, which has nothing to do with us.
    case "$before $after" in 'skipped skipped') continue ;; 'inactive skipped') has "$uses" "$unit" || continue ;; esac
    say restarted "$unit $before ${after:-unknown}"
done
if [ -e "$secrets_folder" ] && [ -d ./.old ]; then
    [ -z "$due" ] || failed_units | grep -vxF -e "$failed_before" >>./.old/broken
    [ ! -e ./.old/broken ] || while read -r unit; do say broken "$unit"; done <./.old/broken
fi
units
observe "$toplevel"
