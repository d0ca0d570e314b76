# Functions that look at folders.

# has_files FOLDER: what the file system or this module keeps there doesn't count.
has_files() {
    [ -d "$1" ] && [ -n "$(find "$1/" -mindepth 1 \( -name lost+found -o -name '.deploy-ssh-*' \) -prune -o ! -type d -print -quit)" ]
}

# is_pinned FOLDER: it is a mount point or a subvolume, which a rename can't replace, or must not.
is_pinned() {
    [ -d "$1" ] && { mountpoint -q "$1" || [ "$(stat -c %d "$1")" != "$(stat -c %d "$1/..")" ]; }
}

# resolve FOLDER: prints its path without links. systemd keeps the folder of a DynamicUser in /var/lib/private.
resolve() {
    local private="/var/lib/private/${1#/var/lib/}"
    if [ "${1#/var/lib/}" != "$1" ] && [ ! -e "$1" ] && [ -e "$private" ]; then set -- "$private"; fi
    readlink -m "$1"
}

# literally TEXT: prints a pattern for find that matches only that text.
literally() { printf %s "$1" | sed 's/[][\\*?]/\\&/g'; }
