# Reports a freeze; see host.Freeze.
# uses: say.sh freezefile.sh

# say_freeze ROOT: prints the record of the freeze below that folder, as far as it can be read.
say_freeze() {
    find_freeze "$1" || return 0
    say freeze "$([ ! -f "$freeze_file" ] || head -c 8000 "$freeze_file" 2>/dev/null | tr -d '\000')"
}
