# Removes what place.sh has kept, and the secrets that their last map has dropped. It removes no secret outside our folder. It ends
# with status 76, and removes nothing, if the host has other secrets than ours.
# uses: folder.sh owners.sh outside.sh probe/secrets.sh remote/command/turn.sh
# input: root secrets_folder secrets secrets_map - see probe/secrets.sh
# input: back - 1 if the host is on its old system, which perhaps uses what the new one doesn't
# input: spared keeps_extra origin watch old_system - see Terms in placement.go; it prints "kept" if old values stay for the watch
# global: wanted - the names of the wanted secrets in our folder; set by check_secrets

tidy() {
    if [ -e "$secrets_folder" ]; then
        enter there && one_at_a_time || return
    elif is_rolled_back; then
        return 0
    fi
    check_secrets
    release "$secrets"
    [ "$PWD" = "$secrets_folder" ] || return 0
    if is_rolled_back; then
        doubt_placed || return # Another deploy may have placed the same texts since our rollback, and loses its notes now.
    else
        umask 077
        [ "$keeps_extra" = 1 ] || retire_unwanted || return
        note_origin
        if keep_for_other_map; then
            rm -rf ./.new ./.own && prune_unproven
            return
        fi
        keep_for_watch || return
    fi
    find . -maxdepth 1 -name '.watched-*' ! -name ".watched-$watch" -exec rm -rf {} + || return
    rm -rf ./.new ./.old ./.own && prune_unproven || return
    [ -n "$wanted" ] || remove_empty_folder
}

is_rolled_back() { [ "$back" = 1 ]; }

give_up() {
    echo "$1 meanwhile" >&2
    exit 76
}

# check_secrets: gives up if another deploy has placed or restored other secrets, because it needs what it has kept, or if an owner
# has changed one.
check_secrets() {
    local state name owner group file
    wanted=''
    while read -r state name owner group file; do
        [ -n "$name" ] || continue
        case " $spared " in *" $name "*) continue ;; esac
        if ! is_outside "$file"; then
            wanted="$wanted $name"
            [ -e "$secrets_folder" ] || give_up 'the host has lost all its secrets'
        fi
        if is_rolled_back && [ -e ./.old/again ]; then continue; fi # The old secrets are not those of this deploy.
        case $state in
        changed | missing) give_up "another deploy, or its owner, has changed the secret $name" ;;
        unproven) is_rolled_back || give_up "another deploy, or its owner, has changed the secret $name" ;;
        late) is_rolled_back || ! has_accounts "$owner" "$group" || give_up "somebody has changed the permissions of the secret $name" ;;
        esac
    done <<END
$(compare_secrets "$secrets")
END
}

# retire_unwanted: moves the secrets that no map wants any more among the old ones.
retire_unwanted() {
    local name
    for name in *; do
        case "$wanted " in *" $name "*) continue ;; esac
        is_only_ours "$name" || continue
        if [ -n "$watch" ] && [ -f "./$name" ]; then
            mkdir -p ./.old/text && mv -fT "./$name" "./.old/text/$name" || return
        else
            rm -rf "./$name" || return
        fi
    done
}

# note_origin: a full disk must not keep a host from getting its secrets, so this may fail.
note_origin() {
    local file="$root/nix/var/deploy-ssh-secrets-origin"
    [ -n "$origin" ] || return 0
    { printf '%s\n' "$origin" >"$file.new" && mv -f "$file.new" "$file"; } 2>/dev/null || rm -f "$file.new"
}

# keep_for_other_map: takes our part out of .old if another map has a failed change there, and succeeds if old values remain. If
# they were for the system that this deploy has found, they are now for the one that it leaves.
keep_for_other_map() {
    local file
    rm -f "./.old/map-$secrets_map"
    set -- ./.old/map-*
    [ -e "$1" ] && [ ! -e ./.old/again ] || return 1
    for file in ./.old/text/*; do ! is_ours "${file##*/}" || rm -f "$file"; done
    printf '%s' "$secrets" | while read -r _ _ _ _ _ _ file _; do
        kept_as "$file"
        rm -f "$kept"
        grep -vxF -e "$(identify "$file")" ./.old/placed >./.old/placed.new
        mv ./.old/placed.new ./.old/placed
    done
    [ -n "$(find ./.old/text -type f)" ] || return 1
    [ "$(cat ./.old/system)" != "$old_system" ] || readlink -f "$root/run/current-system" >./.old/system
    rm -f ./.old/refill
} 2>/dev/null

keep_for_watch() {
    [ -n "$watch" ] || return 0
    if [ -n "$(ls -A ./.old/text 2>/dev/null)" ]; then
        [ -e ./.old/system ] || printf '%s\n' "$old_system" >./.old/system || return
        mv -T ./.old "./.watched-$watch" || return
    fi
    [ ! -d "./.watched-$watch" ] || echo kept
}

# remove_empty_folder: the folder stays while somebody is in it.
remove_empty_folder() {
    [ -z "$(ls -A -I .maps)" ] && rm -rf ./.maps && cd / || return 0
    umount "$secrets_folder" 2>/dev/null
    rmdir "$secrets_folder" 2>/dev/null || :
}

tidy
