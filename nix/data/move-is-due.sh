# Decides whether a service's data is still to be moved. It reads only the running system, so a plan has the answer too.
# input: from to services

# The receipt of a copy names its folder, and what was running when it was made.
receipt=/nix/var/deploy-ssh-moves/$(printf '%s\n' "$from" "$to" | sha256sum | cut -c 1-32)

identify_folder() { stat -c 'folder %i %W' "$1"; }
identify_system() { echo "system $(readlink -f "$1")"; }
# shellcheck disable=SC2086 # a list of units
identify_units() { echo "units $(unit_text "$1" $services | sha256sum)"; }

is_own_copy() { [ -d "$1" ] && grep -qsxF "$(identify_folder "$1")" "$receipt"; }

runs_as_before_the_copy() { grep -qxF -e "$(identify_system "$running")" -e "$(identify_units "$running")" "$receipt"; }

# is_left_behind FOLDER: our copy. The same units can also run on it, if a file of settings names it. So unless the whole system is the
# same, nothing may have been written there.
is_left_behind() {
    grep -qxF "$(identify_system "$running")" "$receipt" && return
    runs_as_before_the_copy && [ -z "$(find "$1/" -type f -newer "$receipt" -print -quit)" ]
}

# units_name FOLDER: those of the running system do, or their scripts.
# shellcheck disable=SC2086 # a list of units
units_name() {
    local pattern
    pattern=$(printf %s "$1" | sed 's/[][\\.*^$+?(){}|]/\\&/g')
    {
        unit_and_files "$running" $services
        unit_words StateDirectory "$running" $services | sed 's|.*|/var/lib/& /var/lib/private/&|'
    } | grep -E "(^|[^[:alnum:]_.])$pattern([^[:alnum:]_.-]|\$)" >/dev/null
}

move_is_due() {
    local source target
    source=$(resolve "$from")
    target=$(resolve "$to")
    # shellcheck disable=SC3013 # every sh knows -ef
    if ! has_files "$source" || [ "$source" -ef "$target" ]; then
        return 1
    elif has_files "$target" && units_name "$to"; then
        return 1
    elif is_own_copy "$target"; then
        is_left_behind "$target"
    elif [ -e "$receipt" ]; then # our copy is gone, perhaps because the service has moved on
        runs_as_before_the_copy || units_name "$from"
    fi
}
