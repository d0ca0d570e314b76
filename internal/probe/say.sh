# Prints facts for the deployer, each as a line "NAME VALUE".
# global: newline

newline='
'

# say NAME VALUE: prints one fact on one line, whatever the value contains. Anybody on the host
# can shape some of the values.
say() {
    case $2 in *"$newline"*) set -- "$1" "$(printf '%s' "$2" | tr '\n\r' '  ')" ;; esac
    printf '%s %s\n' "$1" "$2"
}

# first_line FILE NAME: prints the first line of a file as a fact. Files of a toplevel lack the
# final newline; read fails there, but still reads.
first_line() {
    local line
    [ -r "$1" ] || return 1
    IFS= read -r line <"$1" || :
    [ -n "$line" ] && say "$2" "$line"
}
