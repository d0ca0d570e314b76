# Freezes the host, or lifts its freeze. It takes no lock, because a deploy may hold that for a long time.
# uses: probe/freezefile.sh util/standin/state.sh
# input: record - the line of a host.Freeze, or nothing to lift the freeze
# input: lift - the same with who lifts it and when, or nothing

# write_freeze FILE: an earlier freeze stays in force until the new record replaces it.
write_freeze() {
    mkdir -p "${1%/*}" || return
    [ ! -d "$1" ] || rm -rf "$1"
    printf '%s\n' "$record" >"$1.new" && mv -f "$1.new" "$1" && return
    rm -f "$1.new"
    touch "$1" # a full disk often has room for an empty file, which freezes the host too
}

# remember EVENT RECORD: adds a line to the history of freezes; see host.ParseFreezeEvents. A full disk must not fail the command, so
# a failure is ignored. The file is cut to its last 40 kB when it has grown to 60 kB.
remember() (
    file=$freeze_file-history
    [ -n "$2" ] && { [ ! -e "$file" ] || [ -f "$file" ]; } || exit 0
    [ "$(tail -n 1 "$file")" != "$1 $2" ] || exit 0
    [ -z "$(tail -c 1 "$file")" ] || echo >>"$file" # after a torn line
    printf '%s %s\n' "$1" "$2" >>"$file" && [ "$(wc -c <"$file")" -gt 60000 ] || exit 0
    tail -c 40000 "$file" | tail -n +2 >"$file.new" && mv -f "$file.new" "$file"
    rm -f "$file.new"
) 2>/dev/null

umask 022 # a status needs no root
find_state
find_freeze "$root" || lift=
# The history lacks a freeze of an earlier release, or one that was written on a full disk.
earlier=$([ ! -f "$freeze_file" ] || head -c 8000 "$freeze_file" 2>/dev/null | tr -d '\000\n')
if [ -n "$record" ]; then
    write_freeze "$freeze_file" || exit
else
    rm -rf "$freeze_file" || exit
fi
remember frozen "$earlier"
remember frozen "$record"
remember lifted "$lift"
# A reset during an incident must not undo this.
sync "$freeze_file" "${freeze_file%/*}" 2>/dev/null || :
