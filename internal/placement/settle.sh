# Gives late secrets their owners, restarts the units that still use an old secret, starts those that have waited for
# one, waits until services are steady, and reads the host on its way to $toplevel. It prints each of these units as
# "restarted UNIT BEFORE AFTER", and those that should use a changed secret and can't run as "absent UNIT".

# has LIST WORD: whether the list has this word.
has() { case " $1 " in *" $2 "*) ;; *) return 1 ;; esac; }

# is_due UNIT STATE RUN: whether nobody has seen the unit work with its present secret. Nobody has meant to run one that is
# inactive, unless a try of ours to restart it was cut off.
is_due() {
    case $2 in
    skipped) ;;
    inactive) has "$tried" "$1" ;;
    absent | deactivating | done) return 1 ;;
    failed | restarting) has "$uses" "$1" ;;
    *) has "$barred" "$1" || has "$old" "$1,$3" ;;
    esac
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
all=$(describe_uses $(printf '%s\n' $uses $waiting | sort -u)) || exit
due=$([ -z "$all" ] || printf '%s\n' "$all" | while read -r unit state run; do
    ! is_due "$unit" "$state" "$run" || echo "$unit $state"
done)
[ -z "$all" ] || printf '%s\n' "$all" | while read -r unit state _; do
    [ "$state" != absent ] || ! has "$uses" "$unit" || say absent "$unit"
done
if [ -n "$due" ]; then
    names=$(printf '%s\n' "$due" | sed 's/ .*//')
    [ ! -d ./.old ] || printf '%s\n' "$names" >>./.old/restarted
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
    [ "$before $after" = 'skipped skipped' ] || say restarted "$unit $before ${after:-unknown}"
done
units
observe "$toplevel"
