# Functions that delete generations and collect garbage. They write no file on the disk, so that they work on a full disk. They print
# "NAME BYTES" lines, and use $generations, a list of numbers of the system profile.
set -f
profiles=/nix/var/nix/profiles reserve=/nix/var/nix/db/reserved
# Lix takes even root to its daemon, which may not start on a full disk.
[ ! -w /nix/var/nix/db ] || export NIX_REMOTE="${NIX_REMOTE:-local}"

available_in() { df -Pk "$1" | awk 'NR == 2 { printf "%.0f\n", $4 * 1024 }'; }
available() { available_in /nix/store; }
total() { awk -v name="$1" -v unit="$2" '{ sum += $1 } END { printf "%s %.0f\n", name, sum * unit }'; }
sizes() { xargs sh -c '[ $# = 0 ] || exec nix-store --query --size "$@"' sh; }
closure() { xargs sh -c '[ $# = 0 ] || exec nix-store --query --requisites "$@"' sh; }
boot_size() { du -sk /boot/. /efi/. 2>/dev/null | total "$1" 1024; }

# with_room COMMAND...: runs a command. Nix keeps a file of 8 MiB to delete when the disk is full, but it first opens its
# database, which needs room. So this deletes it ahead of Nix, keeps Nix from making it again meanwhile, and has it made at the end.
with_room() {
    if [ "$(available)" -gt 16777216 ]; then
        "$@"
        return
    fi
    rm -f $reserve 2>/dev/null
    (
        export NIX_CONFIG="${NIX_CONFIG:-}
gc-reserved-space = 0"
        "$@"
    )
    set -- $?
    # Some file systems give Nix all of that room or none, and a smaller reserve is still one.
    nix-store --check-validity >/dev/null 2>&1
    [ -s $reserve ] || { head -c 8388608 /dev/zero >$reserve; } 2>/dev/null
    return "$1"
}

# measure_garbage: prints what a collection would free now.
measure_garbage() {
    dead=$(attended nix-store --gc --print-dead --quiet) || return
    # A path that is not valid, as after a build that was killed, has no size.
    invalid=$(printf '%s\n' "$dead" | xargs sh -c '[ $# = 0 ] || exec nix-store --check-validity --print-invalid "$@"' sh) || return
    found=$(printf '%s\n' "$dead" "$invalid" | sort | uniq -u | sizes) || return
    printf '%s\n' "$found" | total store 1
}

# measure_generations: prints what deleting $generations would free: the paths that no other root keeps, and the boot
# loader's copies of them, which have their hash in the name.
measure_generations() {
    roots=$(attended nix-store --gc --print-roots --quiet) || return
    theirs=$(for number in $generations; do readlink "$profiles/system-$number-link"; done | closure) || return
    others=$(printf '%s\n' "$roots" | awk -v numbers=" $generations " -v prefix="$profiles/system-" '
        { link = $1; gsub(/"/, "", link); number = substr(link, length(prefix) + 1); sub(/-link$/, "", number) }
        link !~ /^[{]temp:/ && !(index(link, prefix) == 1 && index(numbers, " " number " ")) { print $NF }' | sort -u | closure) || return
    only=$(printf '%s\n' "$others" - "$theirs" | awk '$0 == "-" { second = 1; next } NF && !seen[$0]++ && second')
    found=$(printf '%s\n' "$only" | sizes) || return
    printf '%s\n' "$found" | total store 1
    { printf '%s\n' "$only" - && find /boot/. /efi/. -type f -exec du -k {} + 2>/dev/null; } | awk '
        $0 == "-" { second = 1; next }
        !second { sub(/.*\//, ""); if (NF) gone[substr($0, 1, 32)]; next }
        { name = $0; sub(/.*\//, "", name); if (substr(name, 1, 32) in gone) print $1 }' | total boot 1024
}

# collect_garbage: prints Nix's own last line, which says how much it has freed.
collect_garbage() {
    if ! said=$(attended nix-store --gc --quiet); then
        [ "$(available)" -gt 1048576 ] ||
            echo "Nix needs a little room for its database. Delete a few megabytes on that disk, such as old logs, and run again." >&2
        return 1
    fi
    printf 'collected %s\n' "$(printf '%s\n' "$said" | tail -n 1)"
    nix-store --check-validity >/dev/null 2>&1 # A collection deletes Nix's reserve, and only the next call makes it again.
    sync -f /nix/store 2>/dev/null || : # Btrfs counts the space as free only after its next commit.
}

# rename_generations FROM TO: renames their links. A % stands for the number.
rename_generations() {
    for number in $generations; do
        from=$profiles/${1%\%*}$number${1#*\%}
        [ ! -L "$from" ] || mv -T "$from" "$profiles/${2%\%*}$number${2#*\%}" || return
    done
}

# delete_generations: deletes them, and has the system $default make the boot menu again, with itself as the default entry.
# The links are only renamed until the boot loader has succeeded, so they still protect what the old menu starts. Neither a lost
# connection nor a time limit stops the boot loader half-way.
delete_generations() {
    ${hold_id:+hold} || return
    if [ "$(readlink $profiles/system)" != "system-$present-link" ] || [ "$(readlink -f /run/current-system)" != "$running" ]; then
        echo 'somebody has switched the host or set its system profile meanwhile' >&2
        return 75
    fi
    boot_size boot-before
    (
        trap '' HUP PIPE TERM
        set +f
        # As in a deploy, the marker tells the next probe that the boot loader has not ended well.
        unmade=/run/deploy-ssh/unmade-entry
        make_menu() {
            { printf '%s\n' "$default" >$unmade; } 2>/dev/null
            NIXOS_NO_CHECK=1 "$default/bin/switch-to-configuration" boot </dev/null 2>&1 3<&- && rm -f $unmade
        }
        if words=$(rename_generations system-%-link deploy-ssh-removed-% 2>&1 && make_menu); then
            rm -f "$profiles"/deploy-ssh-removed-*
            exit
        fi
        rename_generations deploy-ssh-removed-% system-%-link
        again=$(make_menu) || [ "$again" = "$words" ] || words="$words
$again"
        printf '%s\n' "$words" | tail -n 10 >&2
        exit 1
    ) || return
    boot_size boot-after
}

# answer FUNCTION: calls one of the functions above, and adds the free space that is left.
answer() {
    with_room "$1" || return
    echo "available $(available)"
    if mountpoint -q /boot 2>/dev/null; then echo "boot-available $(available_in /boot)"; fi
}
