# Prints the facts about devices and folders that package danger needs, and then "end". It writes nothing.
# uses: say.sh copies.sh databases.sh
# input: paths folders early sources sqlite clusters owners - one a line; see danger.Questions
# input: copies extents - one a line, with a tab between the two folders
# input: search - the text of folders.sh
# input: zfs - 1 to list the datasets

# type_of DEVICE: prints what is on it, "none", or nothing if that is unknown. blkid also exits with 2 if it can't read the device.
type_of() {
    local found
    found=$(timeout -s KILL 10 blkid -p -o value -s TYPE "$1" 2>/dev/null)
    case $? in
    0 | 2) [ "$(timeout -s KILL 3 head -c 1 "$1" 2>/dev/null | wc -c)" != 1 ] || echo "${found:-none}" ;;
    esac
}

# search_folders: answers for the paths on its input. If one of them hangs, the next process goes on with the rest.
search_folders() {
    while :; do
        LC_ALL=C timeout -s KILL 5 sh -c "$search"
        case $? in 124 | 137) ;; *) return ;; esac
    done 2>/dev/null
}

# has_files DEVICE: prints "yes", "no", or nothing if that is unknown. It mounts nothing.
has_files() {
    case $(type_of "$1") in
    none) echo no ;;
    ext[234])
        case $(timeout -s KILL 10 debugfs -c -R 'ls -p /' "$1" 2>/dev/null | grep -v /lost+found/ | grep -c '^/[1-9]') in
        0) ;;
        2) echo no ;; # . and ..
        *) echo yes ;;
        esac
        ;;
    esac
}

# drivers DEVICE: prints the kernel modules of a block device, of those that it is made of, and of their controllers.
drivers() {
    timeout 10 lsblk -snro KNAME,TYPE "$1" 2>/dev/null | while read -r name kind; do
        case $kind in
        crypt) echo dm_crypt ;;
        lvm) echo dm_mod ;;
        raid[456]) echo raid456 ;;
        raid*) echo "$kind" ;;
        esac
        case $name in nvme*) echo nvme ;; esac # with multipath, its controller is not above it
        folder=$(readlink -f "/sys/class/block/$name")
        while [ -n "$folder" ]; do
            [ ! -L "$folder/driver/module" ] || basename "$(readlink "$folder/driver/module")"
            folder=${folder%/*}
        done
    done
}

lines "$paths" | while IFS= read -r path; do
    exists "$path"
    case $? in
    0) uuid= ;;
    1) ! is_missing "$path" || continue; uuid=unknown ;;
    *) uuid=unknown ;;
    esac
    [ -n "$uuid" ] || [ ! -f "$path" ] || TZ=UTC0 timeout -s KILL 3 stat -L -c %y -- "$path" 2>/dev/null | each_of modified "$path"
    if [ -z "$uuid" ] && [ -b "$path" ]; then
        uuid=$(timeout 10 lsblk -ndo UUID "$path" 2>/dev/null)
        type_of "$path" | each_of type "$path"
        if point=$(findmnt -fn -t btrfs -S "$path" -o TARGET) && list=$(timeout 10 btrfs subvolume list "$point" 2>/dev/null); then
            printf '%s\n' . "$list" | sed 's,.* path ,,; s,.*/,,' | sort -u | each_of subvolume "$path"
        fi
    fi
    printf '%s\n' "${uuid:-$(readlink -f "$path")}" | each_of path "$path"
done
[ -z "$folders" ] || lines "$folders" | search_folders
lines "$folders" | while IFS= read -r folder; do
    case $folder in /dev/*) [ ! -b "$folder" ] || has_files "$folder" | each_of has-files "$folder" ;; esac
done
lines "$copies" | while IFS='	' read -r old new; do say_copy "$old" "$new"; done
lines "$extents" | while IFS='	' read -r old new; do
    say_extent "$old" "$new"
    say_extent "$new" "$old"
done
lines "$owners" | while IFS= read -r folder; do say_owner "$folder"; done
lines "$sources" | while IFS= read -r source; do
    timeout -s KILL 5 findmnt -rn -S "$source" -o FSROOT,TARGET | each_of view "$source"
done
lines "$sqlite" | while IFS= read -r folder; do say_sqlite "$folder"; done
lines "$clusters" | while IFS= read -r folder; do say_clusters "$folder"; done
lines "$early" | while IFS= read -r point; do
    findmnt -rnv -o FSTYPE,SOURCE -M "$point" 2>/dev/null | tail -n 1 | while read -r kind devices; do
        echo "$kind" | each_of driver "$point"
        [ "$kind" != zfs ] || devices=$(timeout 10 zpool list -vHP "${devices%%/*}" 2>/dev/null | grep -o '/dev/[^[:space:]]*')
        for device in $devices; do
            drivers "$device" | each_of driver "$point"
            timeout 10 lsblk -snro FSTYPE,UUID "$device" 2>/dev/null | sed -n 's/^crypto_LUKS //p' | each_of container "$point"
        done
    done
done
[ -z "$paths$early" ] || timeout 10 lsblk -rno KNAME,PKNAME,FSTYPE 2>/dev/null | each block
cut -d' ' -f2 /proc/self/mounts | each mounted
[ "$zfs" != 1 ] || timeout 20 zfs list -H -t filesystem -o name,mountpoint 2>/dev/null | each dataset
echo end
