# Brings back the secrets that place.sh has kept, if the host runs the system that used them, or is about to: then that
# is $next.
[ -e "$secrets_folder" ] || exit 0
enter there && one_at_a_time || exit
if [ ! -d ./.old/text ] || [ "$(cat ./.old/system)" != "${next:-$(readlink -f "$root/run/current-system")}" ]; then exit 0; fi
# A unit that has started since the change has the new secret. After several changes, any unit can have a wrong one.
if [ ! -e ./.old/again ]; then
    note_running
    # shellcheck disable=SC2046 # a list of names
    states=$(describe_uses $(sed 's/ .*//' ./.old/units 2>/dev/null))
    # A secret that was not there stays, and its units must get it now: a reboot has perhaps removed it, and the next deploy
    # will find it as wanted. But a failed deploy must not restart a unit that works without it. Then the secret goes.
    unaware=" $(printf '%s\n' "$states" | sed -n 's/ active / /p' | grep -sxF -f ./.old/units | sed 's/ .*//' | tr '\n' ' ')" owed=' '
    [ ! -e ./.old/lacked ] || [ -e ./.old/mixed ] || while read -r name units; do
        for unit in $units; do
            case $unaware in *" $unit "*) rm -f "./$name" || exit ;; esac
        done
        [ ! -e "./$name" ] || owed="$owed$units "
    done <./.old/lacked
    { [ -z "$states" ] || printf '%s\n' "$states"; } | while read -r unit _ run; do
        case $owed in *" $unit "*) ;; *) [ -e ./.old/mixed ] || ! grep -qxF "$unit $run" ./.old/units || continue ;; esac
        echo "$unit $run"
    done >./.old/again.new && mv ./.old/again.new ./.old/again || exit
fi
rm -f ./.late
for name in ./.old/text/*; do
    [ -e "$name" ] || continue
    # A deploy that was cut off has perhaps kept this one, and not replaced it yet.
    if [ -n "$(find "$name" -samefile "./${name##*/}" 2>/dev/null)" ]; then
        rm -f "$name"
    else
        mv -fT "$name" "./${name##*/}" || exit
    fi
done
