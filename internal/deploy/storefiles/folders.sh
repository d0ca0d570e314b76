# Says for each path on its input whether it is or has a regular file, and what kind of thing it is. It starts no process.
# uses: say.sh

# search FOLDER: its status is 0 if there is a file below it, 1 if there is none, and 2 if we may not look everywhere.
search() {
    local entry result
    [ -r "$1" ] && [ -x "$1" ] || return 2
    set -- "$1"/* "$1"/.[!.]* "$1"/..?*
    for entry; do
        if [ -f "$entry" ] && [ ! -L "$entry" ]; then return 0; fi
    done
    result=1
    for entry; do
        if [ -d "$entry" ] && [ ! -L "$entry" ]; then
            search "$entry"
            case $? in 0) return 0 ;; 2) result=2 ;; esac
        fi
    done
    return $result
}

# is_absent PATH: unlike "test ! -e", it fails if we may not look there, or if a broken file system is in the way.
is_absent() {
    local entry
    until [ -e "${1%/*}/" ] || [ -f "${1%/*}" ]; do set -- "${1%/*}"; done
    for entry in "$1"*; do
        [ "$entry" != "$1" ] || [ -L "$entry" ] || return 1
    done
    [ -x "${1%/*}/" ] || [ -f "${1%/*}" ]
}

set +f
IFS=
while read -r asked; do
    path=$asked
    if [ ! -e "$path" ]; then # a tmpfiles rule may have a pattern
        for path in $asked; do
            if [ ! -L "$path" ] && { [ -s "$path" ] && [ -f "$path" ] || search "$path"; }; then break; fi
        done
    fi
    [ ! -L "$path" ] || say_of kind "$asked" link
    if [ -f "$path" ]; then
        say_of kind "$asked" file
        [ -s "$path" ] || say_of kind "$asked" empty
        say_of has-files "$asked" yes
    elif [ -d "$path" ]; then
        search "$path"
        case $? in 0) say_of has-files "$asked" yes ;; 1) say_of has-files "$asked" no ;; esac
    elif [ ! -b "$path" ] && { [ -e "$path" ] || is_absent "$path"; }; then
        say_of has-files "$asked" no
    fi
done
