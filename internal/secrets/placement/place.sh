# Writes the secrets $due. Descriptor 3 has their texts one after the other, $size bytes with the salted digest
# $total. All files are whole before the first one is replaced. $since, if set, is the system that ran before this deploy's
# activation: the old secrets belong to that one, and the deploy goes on with the same change.

# keep_outside FILE: copies a secret with a path of its own to $kept, unless that has the text from before our changes. It follows
# no link. It leaves out a file that is longer than $longest, or that it can't read at once.
keep_outside() {
    if [ ! -f "$1" ] || [ -L "$1" ] || { [ -e "$kept" ] && is_listed "$1" "$1" ./.old/placed; }; then return 0; fi
    was=$(stat -c '%u %g %a %.9Y %s %F' "$1") || return
    # shellcheck disable=SC2086 # a list of words
    set -- "$1" $was
    dd if="$1" of=./.new/.kept iflag=nofollow,nonblock,count_bytes,fullblock count="$longest" bs=64K status=none 2>/dev/null &&
        [ "$7 $(stat -c %s ./.new/.kept)" = "regular $6" ] && [ "$(stat -c '%u %g %a %.9Y %s %F' "$1")" = "$was" ] || return 0
    chown "$2:$3" ./.new/.kept && chmod "$4" ./.new/.kept && touch -d "@$5" ./.new/.kept && mkdir -p "${kept%/*}" && mv -fT ./.new/.kept "$kept"
}

# note_placed SECRET FILE: notes that the file is about to become that secret.
note_placed() { identify "$2" "$1" >>"$secrets_folder/.old/placed"; }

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
at=1 new='' outside='' uses='' waits=''
while read -r name owner group mode digest length file units; do
    [ -n "$name" ] || continue
    if [ -d "$file" ]; then
        echo "$file is a folder" >&2
        exit 1
    fi
    wanted="$name $owner $group $mode"
    resolve || is_outside "$file" || echo "$wanted" >>./.new/.late
    case " $due " in *" $name "*) ;; *) continue ;; esac
    tail -c "+$at" ./.new/.all | head -c "$length" >"./.new/$name" || exit
    at=$((at + length))
    # A unit that watches a file outside needs a restart for any new file, but none for one that it waits for.
    case $(secret_state "$file" "$owner" "$group" "$mode" "$digest" "$length") in
    same | late) ! is_outside "$file" || uses="$uses $units" ;;
    missing)
        uses="$uses $units"
        ! is_outside "$file" || waits="$waits $units"
        ;;
    *) uses="$uses $units" ;;
    esac
    own "./.new/$name" || exit
    if is_outside "$file"; then outside="$outside $name$file"; else new="$new $name"; fi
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
[ -n "$new$outside" ] || exit 0
# shellcheck disable=SC2086 # a list of names
before=$(describe_uses $uses) || exit

# Old secrets belong to the system that used them. What a deploy has kept that was cut off counts while that runs.
running=${since:-$(readlink -f "$root/run/current-system")}
if [ -e ./.old/again ]; then
    mv ./.old/again ./.old/units && rm -f ./.old/system || exit
fi
[ -n "$since" ] || [ ! -e ./.old/units ] || : >./.old/mixed || exit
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
    note_placed "$secrets_folder/$name" "./.new/$name" || exit
done
for secret in $outside; do
    kept_as "/${secret#*/}" && keep_outside "/${secret#*/}" || exit
done

# A unit that starts while the files are replaced counts as one that has the old secret, unless it was down: then
# perhaps it has waited for the secret.
# shellcheck disable=SC2046,SC2086 # lists of names
{
    down="$waits $(printf '%s\n' "$before" | sed -n -E 's/ (inactive|skipped|absent) .*//p' | tr '\n' ' ') "
    note_units $before || exit
    for name in $new; do mv -fT "./.new/$name" "./$name" || exit; done
    for secret in $outside; do
        put_outside "$secrets_folder/.new/${secret%%/*}" "/${secret#*/}" note_placed "/${secret#*/}" || exit
    done
    [ -n "$since" ] || note_running
    ! after=$(describe_uses $uses) || note_units $after
}
