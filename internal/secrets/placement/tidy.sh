# Removes what place.sh has kept, and the secrets that are not wanted any more. If $back is 1, the host is on its old
# system, which perhaps uses what the new one doesn't. It removes no secret outside our folder.
if [ -e "$secrets_folder" ]; then
    enter there && one_at_a_time || exit
elif [ "$back" = 1 ]; then
    exit 0
fi
known=' '
while read -r name owner group mode digest length file _; do
    [ -n "$name" ] || continue
    if ! is_outside "$file"; then
        known="$known$name "
        [ -e "$secrets_folder" ] || { echo "the host has lost all its secrets meanwhile" >&2 && exit 76; }
    fi
    if [ "$back" = 1 ] && [ -e ./.old/again ]; then continue; fi # The old secrets are not those of this deploy.
    # Another deploy may have placed or restored others since, and need what it has kept. Or the owner has changed it.
    case $back,$(secret_state "$file" "$owner" "$group" "$mode" "$digest" "$length") in
    *,changed | *,missing | 0,unproven) echo "another deploy, or its owner, has changed the secret $name meanwhile" >&2 && exit 76 ;;
    0,late) resolve && echo "somebody has changed the permissions of the secret $name meanwhile" >&2 && exit 76 ;;
    esac
done <<END
$secrets
END
release
[ "$PWD" = "$secrets_folder" ] || exit 0
[ "$back" = 1 ] || for name in *; do
    case $known in *" $name "*) ;; *) rm -rf "./$name" || exit ;; esac
done
# Another deploy may have placed the same texts since our way back, and loses its notes now.
if [ "$back" = 1 ]; then doubt_placed; else rm -f ./.unproven; fi || exit
rm -rf ./.new ./.old ./.own && prune_unproven || exit
# Without a secret in it the folder goes, unless somebody still is there.
if [ "$known" = ' ' ] && [ -z "$(ls -A)" ] && cd /; then
    umount "$secrets_folder" 2>/dev/null
    rmdir "$secrets_folder" 2>/dev/null || :
fi
