# Lists folders and reads files of the store $store for a comparison of two systems. $calls says which. It writes nothing.
LC_ALL=C
export LC_ALL

# list PATH UNLESS MOST: prints the real path, at most MOST entries "KIND NAME/./LINK", and an empty one, each ended by a NUL. KIND is d for a
# link to a folder by its store path. No link below the folder is followed: one can lead to any file system.
list() {
    (
        cd -P -- "$1" 2>/dev/null || PWD=
        case $PWD in "$store"/*) ;; *) printf '\000' && exit ;; esac
        printf '%s\000' "$PWD"
        [ "$PWD" = "$2" ] && exit
        find . -lname "$store/*" -xtype d -printf 'd %P/./%l\0' -o \( -type l -o -type f \) -printf 'f %P/./%l\0' 2>/dev/null | head -z -n "$3"
    )
    printf '\000'
}

# each COMMAND…: calls it with the lines of its input.
each() { xargs -r -d '\n' "$@"; }

# contents PATHS: prints the real path of each, "text|digest|size SIZE PATH" for each regular file in the store, the digests
# of large ones, a line "texts" and the texts, one after the other. The number of processes doesn't grow with that of the files.
contents() {
    real=$(printf '%s\n' "$1" | each realpath -m --) || return
    printf '%s\n' "$real"
    room=$most_texts
    # shellcheck disable=SC2016 # the inner shell expands it
    files=$(printf '%s\n' "$real" | sort -u | grep "^$store/" |
        each sh -c 'find "$@" -maxdepth 0 -type f -perm -004 -printf "%s %p\n" 2>/dev/null' - |
        while IFS=' ' read -r size file; do
            if [ "$size" -le "$most_text" ] && [ "$size" -le "$room" ]; then
                room=$((room - size))
                printf 'text %s %s\n' "$size" "$file"
            elif [ "$size" -le "$most_digested" ]; then
                printf 'digest %s %s\n' "$size" "$file"
            else
                printf 'size %s %s\n' "$size" "$file"
            fi
        done)
    [ -z "$files" ] || printf '%s\n' "$files"
    printf '%s\n' "$files" | sed -n 's/^digest [0-9]* //p' | each sha256sum -z -- | tr '\000' '\n' | sed 's/^/sum /'
    echo texts
    printf '%s\n' "$files" | sed -n 's/^text [0-9]* //p' | each cat --
}

# system TOPLEVEL: prints its version, its closure and an empty line.
system() {
    label=
    [ -r "$1/nixos-version" ] && IFS= read -r label <"$1/nixos-version"
    printf '%s\n' "$label"
    nix-store -qR "$1" && echo
}

command -v find >/dev/null || { echo "the host has no find" >&2; exit 127; }
pack='cat'
command -v gzip >/dev/null && pack='gzip'
echo "$pack"
eval "$calls" | $pack | base64 -w 0
