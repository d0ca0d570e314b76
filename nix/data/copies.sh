# Functions that make a copy in a work folder, and put it in place when it is whole. Only the work folder is ever deleted.
# input: state
# global: work - the work folder; the copy is $work/data
# global: source_size - in kB; set by check_room

# check_links PATH: root must not follow a link that the service could have made.
check_links() {
    while [ -n "$1" ]; do
        if [ -L "$1" ] && [ "$(stat -c %u "$1")" != 0 ]; then
            fail "$1 is a link that doesn't belong to root. Name the folder that it leads to instead."
        fi
        set -- "${1%/*}"
    done
}

# mount_points: prints those of the new system, and of the host's ZFS datasets.
mount_points() {
    local file
    if [ -e "$DEPLOY_SYSTEM/etc/fstab" ]; then
        awk '$1 !~ /^#/ && $2 ~ /^\// { print $2 }' "$DEPLOY_SYSTEM/etc/fstab" | sed 's/\\040/ /g'
    fi
    for file in "$DEPLOY_SYSTEM"/etc/systemd/system/*.mount; do
        [ ! -f "$file" ] || sed -n 's/^Where=//p' "$file"
    done
    if [ -e /dev/zfs ] && command -v zfs >/dev/null; then
        zfs list -H -t filesystem -o canmount,mountpoint | sed -n 's|^on\t/|/|p'
    fi
}

# check_mounted FOLDER: a disk that is mounted later would hide the copy.
check_mounted() {
    local points point
    points=$(mount_points)
    while IFS= read -r point; do
        point=${point%/}
        case $1/ in "$point"/*)
            [ -z "$point" ] || mountpoint -q "$point" ||
                fail "$1 is on a disk that isn't mounted at $point yet. Deploy the mount first, and move the data with the next deploy."
            ;;
        esac
    done <<END
$points
END
}

# size_of FOLDER: prints it in kB. Files may come and go meanwhile.
size_of() { du -sk "$1" 2>/dev/null | awk '{ size = $1 } END { print (size == "" ? 0 : size) }'; }

# check_room SOURCE TARGET: asks for a twentieth more than the files take now.
check_room() {
    local earlier needed free disk="$2"
    until [ -d "$disk" ]; do disk=$(dirname "$disk"); done
    source_size=$(size_of "$1")
    needed=$((source_size + source_size / 20))
    free=$(($(stat -f -c '%a * %S' "$disk") / 1024))
    [ "$free" -lt "$needed" ] || return 0
    for earlier in "$(sibling "$2" rolled-back-)"*; do
        [ ! -e "$earlier" ] || say "an earlier copy is in $earlier"
    done
    fail "$disk has $((free / 1024)) MB free, but the copy of $1 needs $((needed / 1024 + 1)) MB. Make room there, and try again."
}

# check_source SOURCE TARGET: if somebody has deleted the old folder and then booted an old system, its service has started afresh there.
check_source() {
    is_own_copy "$2" && has_files "$2" && grep -q '^source-folder ' "$receipt" || return 0
    grep -qxF "source-$(identify_folder "$1")" "$receipt" ||
        fail "$1 was made again after its data had moved to $2. Move away the one that you don't need, and try again."
}

# check_no_writer FOLDER ADVICE
check_no_writer() {
    local pattern process
    pattern=$(literally "$1")
    # The mode of a descriptor's link says how the file is open. Processes end while find looks.
    process=$(find /proc/[0-9]*/fd -lname "$pattern/*" -perm -u+w -printf %H -quit 2>/dev/null) || :
    [ -z "$process" ] || fail "$(sed -n 's|^0::.*/||p' "${process%/fd}/cgroup") is writing to $1. $2"
}

# sibling TARGET NAME: prints the path of a folder that belongs to the target and is on its file system.
sibling() {
    if is_pinned "$1"; then printf %s "$1/.deploy-ssh-$2"; else printf %s "$1.deploy-ssh-$2"; fi
}

# begin_work TARGET: from here on, a failure must lead to discard_work.
begin_work() {
    work=$(sibling "$1" part)
    ln -sfn "$work" "$state/work"
    discard_work # that of a killed deploy
}

make_work_folder() {
    mkdir -p "$(dirname "$work")"
    mkdir -m 700 "$work"
}

discard_work() {
    [ ! -L "$state/work" ] || rm -rf --one-file-system "$(readlink "$state/work")"
}

# with_entries FOLDER COMMAND ARG...: appends what a pinned folder has to a command, and runs it.
with_entries() {
    local folder="$1"
    shift
    find "$folder" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name .zfs ! -name '.deploy-ssh-*' -exec "$@" {} +
}

# move_aside FOLDER: it may have writes from before a rollback, which somebody has to merge by hand.
move_aside() {
    local aside remark=
    aside=$(sibling "$1" "rolled-back-$(date -u +%Y%m%dT%H%M%S.%3N)")
    if ! is_own_copy "$1" || has_new_files "$1"; then
        remark=', with what was written to it'
        note_aside "$aside"
    fi
    if is_pinned "$1"; then
        mkdir -m 700 "$aside"
        with_entries "$1" mv -t "$aside"
    else
        mv -T "$1" "$aside"
    fi
    forget_copy
    say "the earlier copy is now in $aside$remark"
}

# vacate TARGET: afterwards it is missing, or empty if it is pinned. systemd-tmpfiles may have made empty folders there.
vacate() {
    if has_files "$1"; then
        move_aside "$1"
    elif is_pinned "$1"; then
        with_entries "$1" sh -c 'find "$@" -type d -empty -delete' sh
    elif [ -d "$1" ]; then
        find "$1" -type d -empty -delete
    fi
}

# put_in_place TARGET LINE...: the copy replaces the target, and gets a receipt with these further lines. That comes first, so that
# a copy is never in place without one.
put_in_place() {
    local copy="$work/data" target="$1"
    shift
    vacate "$target"
    sync -f "$work"
    ! is_pinned "$target" || copy=$target
    write_receipt "$copy" "$@"
    ln -sfn "$target" "$state/copy"
    if is_pinned "$target"; then
        with_entries "$work/data" mv -t "$target"
        find "$work/data" -mindepth 1 -delete
        cp -aT "$work/data" "$target" # the folder's own owner, mode and attributes
    else
        mv -T "$work/data" "$target"
    fi
    discard_work
    sync -f "$target"
}

# reuse_copy TARGET LINE...: an earlier try has put it in place, perhaps for another system.
reuse_copy() {
    write_receipt "$@"
    ln -sfn "$1" "$state/copy"
}
