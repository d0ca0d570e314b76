# Brings back the secrets that place.sh has kept, if the host runs the system that used them, or is about to: then that
# is $next. Secrets that were not there stay: a reboot has perhaps removed them, and units of the old system use them by now.
# Each placed secret that stays is unproven, so the next deploy places it again and restarts its units.
[ -e "$secrets_folder" ] || exit 0
enter there && one_at_a_time && doubt_placed || exit
if [ ! -d ./.old/text ] || [ "$(cat ./.old/system)" != "${next:-$(readlink -f "$root/run/current-system")}" ]; then exit 0; fi
# A unit that has started since the change has the new secret. After several changes, any unit can have a wrong one.
if [ ! -e ./.old/again ]; then
    note_running
    # shellcheck disable=SC2046 # a list of names
    describe_uses $(sed 's/ .*//' ./.old/units 2>/dev/null) | while read -r unit _ run; do
        if [ -e ./.old/mixed ] || ! grep -qxF "$unit $run" ./.old/units; then echo "$unit $run"; fi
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
# Outside our folder, another tool or the owner can have brought a newer text than ours.
if [ -d ./.old/text/.outside ]; then
    # shellcheck disable=SC2044 # the paths have no blanks
    for file in $(find ./.old/text/.outside -type f -printf '/%P\n'); do
        kept_as "$file"
        if [ ! -e "$file" ] || is_listed "$file" "$file" ./.old/placed; then put_outside "$kept" "$file" || exit; fi
        rm -f "$kept" || exit
    done
    rm -rf ./.old/text/.outside
fi
prune_unproven
