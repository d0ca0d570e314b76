# Functions that measure generations and collect garbage. They write no file on the disk, so that they work on a full disk. They print
# "NAME BYTES" lines.
# uses: reserve.sh probe/store.sh
# optional: generations - a list of numbers of the system profile
# hook: attended
set -f
profiles=/nix/var/nix/profiles

total() { awk -v name="$1" -v unit="$2" '{ sum += $1 } END { printf "%s %.0f\n", name, sum * unit }'; }
sizes() { xargs sh -c '[ $# = 0 ] || exec nix-store --query --size "$@"' sh; }
closure() { xargs sh -c '[ $# = 0 ] || exec nix-store --query --requisites "$@"' sh; }

# with_room COMMAND...: runs a command with Nix's reserve if the disk is full, and has the reserve made again.
with_room() {
    (use_reserve && "$@")
    set -- $?
    [ ! -s "$reserve" ] && [ -w /nix/var/nix/db ] || return "$1"
    # Some file systems give Nix all of that room or none, and a smaller reserve is still one.
    (choose_store && nix-store --check-validity) >/dev/null 2>&1
    [ -s "$reserve" ] || [ "$(available)" -gt 16777216 ] || { head -c 8388608 /dev/zero >"$reserve"; } 2>/dev/null
    return "$1"
}

# measure_garbage: prints what a collection would free now.
measure_garbage() {
    local dead invalid found
    dead=$(attended nix-store --gc --print-dead --quiet) || return
    # A path that is not valid, as after a build that was killed, has no size.
    invalid=$(printf '%s\n' "$dead" | xargs sh -c '[ $# = 0 ] || exec nix-store --check-validity --print-invalid "$@"' sh) || return
    found=$(printf '%s\n' "$dead" "$invalid" | sort | uniq -u | sizes) || return
    printf '%s\n' "$found" | total store 1
}

# measure_generations: prints what deleting $generations would free: the paths that no other root keeps.
measure_generations() {
    local roots theirs others only found number
    roots=$(attended nix-store --gc --print-roots --quiet) || return
    theirs=$(for number in $generations; do readlink -e "$profiles/system-$number-link"; done | closure) || return
    others=$(printf '%s\n' "$roots" | awk -v numbers=" $generations " -v prefix="$profiles/system-" '
        { link = $1; gsub(/"/, "", link); number = substr(link, length(prefix) + 1); sub(/-link$/, "", number) }
        link !~ /^[{]temp:/ && !(index(link, prefix) == 1 && index(numbers, " " number " ")) { print $NF }' | sort -u | closure) || return
    only=$(printf '%s\n' "$others" - "$theirs" | awk '$0 == "-" { second = 1; next } NF && !seen[$0]++ && second')
    found=$(printf '%s\n' "$only" | sizes) || return
    printf '%s\n' "$found" | total store 1
}

# collect_garbage: prints Nix's own last line, which says how much it has freed.
collect_garbage() {
    local said
    if ! said=$(attended nix-store --gc --quiet); then
        [ "$(available)" -gt 1048576 ] ||
            echo "Nix needs a little room for its database. Delete a few megabytes on that disk, such as old logs, and run again." >&2
        return 1
    fi
    printf 'collected %s\n' "$(printf '%s\n' "$said" | tail -n 1)"
    nix-store --check-validity >/dev/null 2>&1 # A collection deletes Nix's reserve, and only the next call makes it again.
    sync -f /nix/store 2>/dev/null || : # Btrfs counts the space as free only after its next commit.
}

# answer FUNCTION: calls one of the functions above, and adds the free space that is left.
answer() {
    with_room "$1" || return
    echo "available $(available)"
}
