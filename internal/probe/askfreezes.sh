# Prints the host's freezes and who has lifted them; see host.ParseFreezeEvents.
# uses: freezefile.sh util/standin/state.sh

# print_freezes ROOT: the last line may be torn, so a line end follows it.
print_freezes() {
    find_freeze "$1"
    [ -f "$freeze_file-history" ] || return 0
    tail -c 100000 "$freeze_file-history" && echo
}

print_freezes '' || exit
find_state
[ -z "$root" ] || print_freezes "$root"
