# Freezes the host, or lifts its freeze. It takes no lock, because a deploy may hold that for a long time.
# uses: probe/freezefile.sh util/standin/state.sh
# input: record - the line of a host.Freeze, or nothing to lift the freeze

# write_freeze FILE: an earlier freeze stays in force until the new record replaces it.
write_freeze() {
    umask 022 # a status needs no root
    mkdir -p "${1%/*}" || return
    [ ! -d "$1" ] || rm -rf "$1"
    printf '%s\n' "$record" >"$1.new" && mv -f "$1.new" "$1" && return
    rm -f "$1.new"
    touch "$1" # a full disk often has room for an empty file, which freezes the host too
}

find_state
find_freeze "$root"
if [ -n "$record" ]; then
    write_freeze "$freeze_file" || exit
else
    rm -rf "$freeze_file" || exit
fi
# A reset during an incident must not undo this.
sync "$freeze_file" "${freeze_file%/*}" 2>/dev/null || :
