# Gives late secrets their owners, restarts the units that still use an old secret, starts those that have waited for
# one, waits until services are steady, and reads the host on its way to $toplevel. It prints each of these units as
# "restarted UNIT BEFORE AFTER", and those that should use a changed secret and can't run as "absent UNIT".
# $seen_failed has the units that the deployer has seen failed, one a line. "broken UNIT" is one of them that had not failed
# before the first try.

# has LIST WORD: whether the list has this word.
has() { case " $1 " in *" $2 "*) ;; *) return 1 ;; esac; }

# is_due UNIT STATE RUN: whether nobody has seen the unit work with its present secret. Nobody has meant to run one that is
# inactive, unless a try of ours to restart it has not ended well.
is_due() {
    case $2 in
    skipped) ;;
    inactive | deactivating) has "$tried" "$1" ;;
    absent | done) return 1 ;;
    failed | restarting) has "$uses $tried" "$1" ;;
    activating) has "$tried $barred" "$1" || has "$old" "$1,$3" ;;
    *) has "$barred" "$1" || has "$old" "$1,$3" ;;
    esac
}

# related PROPERTIES UNIT...: prints the units that these properties name. systemctl quotes a name with a backslash.
related() {
    properties=$1
    shift
    named=$(timeout 30 systemctl -P "$properties" show -- "$@") || {
        echo "systemd does not name the dependencies of $*" >&2
        return 1
    }
    printf '%s\n' "$named" | sed 's/"//g; s/\\\\/\\/g'
}

# dependents UNIT...: prints the units that systemd stops with these, also by way of others, on one line.
dependents() {
    known=$* found=
    while [ $# -gt 0 ]; do
        needy=$(related RequiredBy,BoundBy,ConsistsOf,PropagatesStopTo "$@") || return
        set --
        for unit in $needy; do
            # Every service requires these targets, and nobody can start the other kinds.
            case $unit in sysinit.target | basic.target | *.scope | *.slice | *.device) continue ;; esac
            has "$known $found" "$unit" || { found="$found $unit" && set -- "$@" "$unit"; }
        done
    done
    printf '%s\n' "$found"
}

# wanted UNIT: prints the unit if an active one pulls it in. A unit that fails can take the boot's target with it.
wanted() {
    wishes=$(related WantedBy,RequiredBy,BoundBy,UpheldBy "$1") || return
    if ! has "$1 $(printf '%s' "$wishes" | tr '\n' ' ')" multi-user.target; then
        # shellcheck disable=SC2086 # a list of names
        wishes=$(describe_uses $wishes) || return
        printf '%s\n' "$wishes" | grep -qE ' (active|reloading|restarting) ' || return 0
    fi
    printf '%s\n' "$1"
}

# with_dependents: passes lines "UNIT STATE" on, and adds their wanted dependents that run, or that have waited since the boot for one
# that is down. A failed restart leaves the first kind down, and a good one doesn't start the second.
with_dependents() {
    units='' down=''
    while read -r unit state; do
        printf '%s %s\n' "$unit" "$state"
        units="$units $unit"
        case $state in failed | skipped | inactive) down="$down $unit" ;; esac
    done
    # shellcheck disable=SC2086 # lists of names
    needy=$(dependents $units) && blocked=$(dependents $down) && needy=$(describe_uses $needy) || return
    while read -r unit state run; do
        case $state,$run in active,* | reloading,* | restarting,*) ;; inactive,-) has "$blocked" "$unit" || continue ;; *) continue ;; esac
        unit=$(wanted "$unit") || return
        [ -z "$unit" ] || printf '%s %s\n' "$unit" "$state"
    done <<END
$needy
END
}

# uses are units with a changed secret, old those of them, each as UNIT,RUN, that run since before the change, barred those that
# could not read it, and tried those that we have restarted.
uses='' old='' barred='' tried='' notes=./.old/units memo=$secrets_folder/.old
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
waiting=$(related Wants deploy-ssh-secrets.target) || exit

# shellcheck disable=SC2046,SC2086 # lists of names
all=$(describe_uses $(printf '%s\n' $uses $waiting $tried | sort -u)) || exit
due=$([ -z "$all" ] || printf '%s\n' "$all" | while read -r unit state run; do
    ! is_due "$unit" "$state" "$run" || printf '%s %s\n' "$unit" "$state"
done)
[ -z "$all" ] || printf '%s\n' "$all" | while read -r unit state _; do
    [ "$state" != absent ] || ! has "$uses" "$unit" || say absent "$unit"
done
if [ -n "$due" ]; then
    due=$(printf '%s\n' "$due" | with_dependents) || exit
    names=$(printf '%s\n' "$due" | sed 's/ .*//')
    if [ -d "$memo" ]; then
        [ -e "$memo/failed" ] || printf '%s\n' "$seen_failed" >"$memo/failed" || exit
        printf '%s\n' "$names" >>"$memo/restarted" || exit
    fi
    # shellcheck disable=SC2086 # a list of names
    timeout 300 systemctl restart -- $names >&2
fi
[ ! -e "$memo/failed" ] || printf '%s\n' "$seen_failed" | grep -vxF -e '' -f "$memo/failed" | while read -r unit; do say broken "$unit"; done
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
units
observe "$toplevel"
