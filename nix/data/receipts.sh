# Functions for the receipt of a copy, which says what was copied, and for which systems. Package moves reads it too.
# input: module from to

receipt=/nix/var/deploy-ssh-moves/$(printf '%s\n' "$from" "$to" | sha256sum | cut -c 1-32)

identify_folder() { stat -c 'folder %i %W' "$1"; }
identify_system() { echo "system $(readlink -f "$1")"; }

is_own_copy() { [ -d "$1" ] && grep -qsxF "$(identify_folder "$1")" "$receipt"; }

# has_new_files FOLDER [FILE]: whether one was written after the copy, or after another file.
has_new_files() {
    set -- "$1" "${2:-$receipt}"
    [ -n "$(find "$1/" -name '.deploy-ssh-*' -prune -o -type f -newer "$2" -cnewer "$2" -print -quit)" ]
}

# replace_receipt LINES: keeps those about the copies that were moved aside. A crash leaves the old receipt or the new one.
replace_receipt() {
    mkdir -p "${receipt%/*}"
    {
        printf '%s\n' "module $module" "$@"
        [ ! -e "$receipt" ] || sed -n '/^aside /p' "$receipt"
    } >"$receipt.new"
    sync "$receipt.new"
    mv "$receipt.new" "$receipt"
    sync "${receipt%/*}"
}

# write_receipt FOLDER LINE...
write_receipt() {
    local folder="$1"
    shift
    replace_receipt "$(identify_folder "$folder")" "$(identify_system "$running")" "new-system $DEPLOY_SYSTEM" "time $(date +%s%N)" "$@"
}

forget_copy() { replace_receipt; }

# note_aside FOLDER: notes where a copy that has writes will be. The receipt keeps its time, which is that of the copy.
note_aside() {
    [ -e "$receipt" ] || replace_receipt
    touch -r "$receipt" "$state/copied"
    printf 'aside %s\n' "$1" >>"$receipt"
    touch -r "$state/copied" "$receipt"
    sync "$receipt"
}
