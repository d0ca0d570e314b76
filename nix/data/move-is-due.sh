# Decides whether a service's data is still to be moved. README.md has the rules.
# input: from to services

# shellcheck disable=SC2086 # a list of units
identify_units() { echo "units $(unit_text "$1" $services | sha256sum)"; }

# mentions FOLDER: whether the input has that path, or one below it.
mentions() {
    local pattern
    pattern=$(printf %s "$1" | sed 's/[][\\.*^$+?(){}|]/\\&/g')
    grep -E "(^|[^[:alnum:]_.])$pattern([^[:alnum:]_.-]|\$)" >/dev/null
}

# paths_of SYSTEM UNIT...: prints all in which those units can name a folder.
paths_of() {
    unit_and_files "$@"
    unit_words StateDirectory "$@" | sed 's|.*|/var/lib/& /var/lib/private/&|'
}

# shellcheck disable=SC2086 # a list of units
running_system_names() { paths_of "$running" $services | mentions "$1"; }

# new_system_names FOLDER: the services may have other names there, or get the folder through a mount.
# shellcheck disable=SC2086 # a list of units
new_system_names() {
    local added='' file
    for file in "$DEPLOY_SYSTEM"/etc/systemd/system/*.service "$DEPLOY_SYSTEM"/etc/systemd/system/*.mount; do
        [ -e "$running/etc/systemd/system/${file##*/}" ] || added="$added ${file##*/}"
    done
    {
        paths_of "$DEPLOY_SYSTEM" $services $added
        [ ! -e "$DEPLOY_SYSTEM/etc/fstab" ] || awk '$1 !~ /^#/ { print $1 }' "$DEPLOY_SYSTEM/etc/fstab"
    } | mentions "$1"
}

# receipt_says_due TARGET: the host runs what it ran before the copy. The same units can also run on the copy, if a file of settings
# names it. So unless the whole system is the same, nothing may have been written there.
receipt_says_due() {
    grep -qxF "$(identify_system "$running")" "$receipt" && return
    grep -qxF "$(identify_units "$running")" "$receipt" && { [ ! -d "$1" ] || ! has_new_files "$1"; }
}

# systems_say_due TARGET: only the new system names it. If the running one has written there, it knows the folder in a way that we can't see.
systems_say_due() { new_system_names "$to" && ! has_new_files "$1" "$running"; }

was_copied() { grep -qs '^folder ' "$receipt"; }

# move_may_be_due: the step's condition. It reads only the running system, so a plan has the answer too.
move_may_be_due() {
    local source target
    source=$(resolve "$from")
    target=$(resolve "$to")
    # shellcheck disable=SC3013 # every sh knows -ef
    if ! has_files "$source" || [ "$source" -ef "$target" ]; then
        return 1
    elif has_files "$target" && running_system_names "$to"; then
        return 1
    elif was_copied; then
        receipt_says_due "$target" || running_system_names "$from" || { is_own_copy "$target" && has_new_files "$source"; }
    fi
}

# move_is_due TARGET: the rest of the decision. Only a copy that the service may be using needs the new system's word.
move_is_due() { ! is_own_copy "$1" || ! has_files "$1" || receipt_says_due "$1" || systems_say_due "$1"; }
