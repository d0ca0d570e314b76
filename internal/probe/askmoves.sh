# Prints the receipts of moveData and postgresUpgrade, each with what has been written on both sides since its copy.
# uses: moves.sh
# global: newline

# say_write NAME FOLDER RECEIPT: prints a file that is newer than the receipt, or the bare name if there is none. A file whose time was
# in the future before the copy doesn't count. It prints nothing if the search doesn't finish.
say_write() {
    local file=''
    if [ -e "$2" ]; then
        file=$(exec timeout 20 find "$2/" -name '.deploy-ssh-*' -prune -o -type f -newer "$3" -cnewer "$3" -print -quit 2>/dev/null) ||
            [ -n "$file" ] || return 0
    fi
    printf 'move copy %s %s\n' "$1" "${file%%"$newline"*}"
}

# survey_copy RECEIPT
# shellcheck disable=SC3013 # every sh knows -ef
survey_copy() {
    local line source='' target=''
    say_receipt "$1"
    while IFS= read -r line; do
        case $line in
        'source '*) source=${line#* } ;;
        'target '*) target=${line#* } ;;
        'aside '*) [ ! -e "${line#* }" ] || printf 'move copy kept-aside %s\n' "${line#* }" ;;
        esac
    done <"$1"
    [ -n "$source" ] && [ -n "$target" ] || return 0
    say_write new-write "$target" "$1"
    if [ "$source" -ef "$target" ]; then
        printf 'move copy %s\n' one-folder old-write
    else
        say_write old-write "$source" "$1"
    fi
}

newline='
'
for_each_receipt survey_copy
