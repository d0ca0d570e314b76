# Restores the owners and modes that list_login_files has noted.
#
# input: dir - the deploy's folder

# changed_files: prints the notes of the files that are of the same kind as before, but have another owner or mode.
changed_files() {
    local owner mode file present
    [ -s "$dir/before.files" ] || return 0
    while read -r owner mode file; do
        present=$(timeout 5 stat -c '%u:%g %f' -- "$file" 2>/dev/null) || continue
        [ "$present" != "$owner $mode" ] || continue
        [ $((0x${present#* } >> 12)) = $((0x$mode >> 12)) ] || continue
        if [ -d "$file" ] || [ -f "$file" ]; then printf '%s %04o %s\n' "$owner" $((0x$mode & 4095)) "$file"; fi
    done <"$dir/before.files" | sort -u -k 3
}

# restore_file OWNER MODE PATH: a user can put a link anywhere in their home, at any moment. So this opens the file first, checks that
# no link has led there, and then changes what it has opened. Without a fifth digit, chmod would keep a folder's setgid bit.
# shellcheck disable=SC2094 # nothing writes to the file
restore_file() {
    local opened=/proc/self/fd/0
    [ "$(readlink $opened)" = "$3" ] || return 1
    [ -d $opened ] || [ "$(stat -L -c %h $opened)" = 1 ] || return 1
    chown "$1" $opened && chmod "0$2" $opened
} <"$3"
