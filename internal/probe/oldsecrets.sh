# Reads what an unfinished change of secrets has left; see package placement.
# uses: root.sh say.sh origin.sh
# global: old_secrets - set by old_secrets

# old_secrets: sets $old_secrets to the system whose secrets the host has kept, or is bringing back. Fails if there is none.
old_secrets() {
    local notes="$root/run/deploy-ssh-secrets/.old" file
    for file in "$notes"/text/* "$notes/text/.outside" "$notes/again"; do
        [ -e "$file" ] && read -r old_secrets 2>/dev/null <"$notes/system" && return
    done
    return 1
}

# say_old_secrets: prints that system, its secrets and the present ones, the units that have restarted for the change, and who made
# the last good change.
say_old_secrets() {
    local restarted="$root/run/deploy-ssh-secrets/.old/restarted" unit file
    if old_secrets; then
        say old-secrets "$old_secrets"
        find "$root/run/deploy-ssh-secrets/.old/text" -type f 2>/dev/null | sort | while read -r file; do say old-secret "${file##*/}"; done
    fi
    for file in "$root"/run/deploy-ssh-secrets/*; do
        [ ! -f "$file" ] || say has-secret "${file##*/}"
    done
    for file in "$root"/run/deploy-ssh-secrets/.watched-*; do
        [ ! -d "$file" ] || say watched-secrets "${file##*/.watched-}"
    done
    say_stamp secrets-origin '' "$root/nix/var/deploy-ssh-secrets-origin" 100000
    [ ! -r "$restarted" ] || sed 's/ .*//' "$restarted" | sort -u | while read -r unit; do say secret-unit "$unit"; done
}

# say_old_secrets_time: prints when the kept secrets were replaced.
say_old_secrets_time() {
    local changed
    old_secrets && changed=$(stat -c %Y "$root/run/deploy-ssh-secrets/.old") || return 0
    say old-secrets-time "$changed"
}
