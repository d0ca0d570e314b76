# Brings back the secrets that place.sh has kept, if the host runs the system that used them, or is about to. Secrets that were not
# there stay: a reboot has perhaps removed them, and units of the old system use them by now. Only the timer removes one that a unit
# has done without, because it may be what has cut the host off. Each placed secret that stays is
# unproven, so the next deploy places it again and restarts its units.
# uses: folder.sh outside.sh states.sh probe/secrets.sh remote/command/turn.sh
# input: root secrets_folder
# input: next - the system that the host is about to switch to, or nothing
# optional: by_timer - 1 for the guard, which can outlive its deploy and its lock
# optional: secret_users - a file in which the guard wants the units that have started with the new secrets

restore() {
    [ -e "$secrets_folder" ] || return 0
    enter there && one_at_a_time || return
    if belongs_to_later_deploy; then return 0; fi
    doubt_placed || return
    has_secrets_of_system || return 0
    [ -e ./.old/again ] || note_units_to_restart || return
    rm -f ./.late
    restore_inside && restore_outside && remove_added && prune_unproven || return
    [ -z "${secret_users:-}" ] || cp ./.old/again "$secret_users"
}

# belongs_to_later_deploy: whether the change began on the system that the timer undoes. That deploy has yet to try its secrets.
belongs_to_later_deploy() {
    local running
    [ "${by_timer:-0}" = 1 ] || return 1
    running=$(readlink -f "$root/run/current-system")
    [ "$running" != "$next" ] && [ "$(cat ./.old/system 2>/dev/null)" = "$running" ]
}

has_secrets_of_system() { [ -d ./.old/text ] && [ "$(cat ./.old/system)" = "${next:-$(readlink -f "$root/run/current-system")}" ]; }

# note_units_to_restart: a unit that has started since the change has the new secret. After several changes, any unit can have a wrong one.
note_units_to_restart() {
    local unit run
    note_running
    # shellcheck disable=SC2046 # a list of names
    describe_uses $(sed 's/ .*//' ./.old/units 2>/dev/null) | while read -r unit _ run; do
        if [ -e ./.old/mixed ] || ! grep -qxF "$unit $run" ./.old/units; then echo "$unit $run"; fi
    done >./.old/again.new && mv ./.old/again.new ./.old/again
}

restore_inside() {
    local file
    for file in ./.old/text/*; do
        [ -e "$file" ] || continue
        # A deploy that was cut off has perhaps kept this one, and not replaced it yet.
        if [ -n "$(find "$file" -samefile "./${file##*/}" 2>/dev/null)" ]; then
            rm -f "$file"
        else
            mv -fT "$file" "./${file##*/}" || return
        fi
    done
    return 0
}

remove_added() { [ "${by_timer:-0}" = 0 ] || [ ! -s ./.old/added ] || xargs rm -f -- <./.old/added; }

# restore_outside: leaves a file alone that another tool or the owner has replaced since.
restore_outside() {
    local file
    [ -d ./.old/text/.outside ] || return 0
    # shellcheck disable=SC2044 # the paths have no spaces
    for file in $(find ./.old/text/.outside -type f -printf '/%P\n'); do
        kept_as "$file"
        if [ ! -e "$file" ] || is_listed "$file" "$file" ./.old/placed; then put_outside "$kept" "$file" || return; fi
        rm -f "$kept" || return
    done
    rm -rf ./.old/text/.outside
    return 0
}

restore
