# Writes the secrets $due. Descriptor 3 has their texts one after the other, $size bytes with the salted digest
# $total. All files are whole before the first one is replaced.

# note_units: notes the last start of each of $uses, which are in "$@" as describe_uses has them.
note_units() {
    {
        while [ $# -gt 0 ]; do
            case $down in *" $1 "*) echo "$1 -" ;; *) echo "$1 $3" ;; esac
            shift 3
        done
        [ ! -e ./.old/units ] || while read -r unit run; do
            case " $uses " in *" $unit "*) ;; *) echo "$unit $run" ;; esac
        done <./.old/units
    } >./.old/units.new && mv ./.old/units.new ./.old/units
}

one_at_a_time && enter make || exit
trap 'rm -rf "$secrets_folder/.new"' EXIT
umask 077
{ [ ! -e ./.new ] || rm -rf ./.new; } && mkdir ./.new || exit
timeout "$limit" head -c "$size" <&3 >./.new/.all
if [ "$(salted_digest "$size" ./.new/.all)" != "$total  -" ]; then
    echo "only $(stat -c %s ./.new/.all) of $size bytes have arrived, or others than were announced" >&2
    exit 1
fi
at=1 new='' uses=''
while read -r name owner group mode digest length units; do
    [ -n "$name" ] || continue
    if [ -d "./$name" ]; then
        echo "$secrets_folder/$name is a folder" >&2
        exit 1
    fi
    wanted="$name $owner $group $mode"
    resolve || echo "$wanted" >>./.new/.late
    case " $due " in *" $name "*) ;; *) continue ;; esac
    tail -c "+$at" ./.new/.all | head -c "$length" >"./.new/$name" || exit
    at=$((at + length))
    case $(secret_state "./$name") in same | late) ;; *) uses="$uses $units" ;; esac
    own "./.new/$name" || exit
    new="$new $name"
done <<END
$secrets
END
[ ! -e ./.late ] || rm -f ./.late
if [ -e ./.new/.late ]; then
    mv ./.new/.late ./.late || exit
    # A unit of that name may run already.
    printf %s "$own_script" >./.own || exit
    systemd-run -q --collect --unit=deploy-ssh-owners --description="Owners of the secrets from deploy-ssh" --setenv=PATH="$PATH" /bin/sh "$secrets_folder/.own" 2>/dev/null
fi
[ -n "$new" ] || exit 0
# shellcheck disable=SC2086 # a list of names
before=$(describe_uses $uses) || exit

# Old secrets belong to the system that used them. What a deploy has kept that was cut off counts while that runs.
running=$(readlink -f "$root/run/current-system")
if [ -e ./.old/again ]; then
    mv ./.old/again ./.old/units && rm -f ./.old/system || exit
fi
[ ! -e ./.old/units ] || : >./.old/mixed || exit
if [ -d ./.old/text ] && [ "$(cat ./.old/system 2>/dev/null)" != "$running" ]; then
    rm -rf ./.old/text || exit
fi
if [ ! -d ./.old/text ]; then
    mkdir -p ./.old/text && printf '%s\n' "$running" >./.old/system || exit
fi
for name in $new; do
    if [ -e "./$name" ] && [ ! -e "./.old/text/$name" ]; then
        ln "./$name" "./.old/text/$name" || exit
    fi
    stat -c %i "./.new/$name" >>./.old/placed || exit
done

# A unit that starts while the files are replaced counts as one that has the old secret, unless it was down: then
# perhaps it has waited for the secret.
# shellcheck disable=SC2046,SC2086 # lists of names
{
    down=" $(printf '%s\n' "$before" | sed -n -E 's/ (inactive|skipped|absent) .*//p' | tr '\n' ' ') "
    note_units $before || exit
    for name in $new; do mv -fT "./.new/$name" "./$name" || exit; done
    note_running
    ! after=$(describe_uses $uses) || note_units $after
}
