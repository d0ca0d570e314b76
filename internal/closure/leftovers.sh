# Finds the store paths that a power cut may have damaged. All lists have one path a line.
# global: marks - a folder with a file for each path that is known to be damaged; a failed repair makes a path look new
marks=/run/deploy-ssh-copy.damaged

# has_leftovers PATHS: whether any of these paths exists and is a leftover.
has_leftovers() {
    local path present
    [ ! -d $marks ] || return 0
    present=$(for path in $1; do
        if [ -e "$path" ] || [ -L "$path" ]; then printf '%s\n' "$path"; fi
    done)
    [ -n "$present" ] && [ -n "$(leftovers "$present")" ]
}

# leftovers PATHS: prints those that were there before this boot, and that nothing in use refers to.
leftovers() {
    local old
    [ -n "$1" ] && [ -r /proc/uptime ] || return 0
    old=$(without "$1" "$(made_since_boot "$1")") || return
    [ -z "$old" ] || without "$old" "$(paths_in_use)"
}

# made_since_boot PATHS: a container has booted when its first process began. A time in the future shows a clock that is not
# set yet, and proves nothing. A container can restart within a second, so the time of the boot isn't rounded. The times of
# files are rounded down, which at worst has a path from the boot's first second verified.
made_since_boot() {
    local paths="$1" uptime init now
    read -r uptime _ </proc/uptime
    { read -r init </proc/1/stat; } 2>/dev/null || return 0
    # shellcheck disable=SC2086 # the fields behind the name; the 20th is the start, in hundredths of a second
    set -- ${init##*) }
    now=$(date +%s.%N) # compared with the times of files
    printf '%s\n' "$paths" | xargs stat -c '%W %Z %n' 2>/dev/null |
        LC_ALL=C awk -v now="$now" -v uptime="$uptime" -v began="${20}" '
            BEGIN { now += 0; boot = now - uptime + began / 100 } # not every date knows %N
            { made = $1 + 0 ? $1 : $2 }
            made > boot && made <= now { print $3 }'
}

# paths_in_use: prints the closures of the running and the booted system, and of what the last good deploy needed beside them.
paths_in_use() (
    set +f
    set --
    for root in /run/current-system /run/booted-system /nix/var/nix/gcroots/deploy-ssh-steps/kept-*/*; do
        [ ! -e "$root" ] || set -- "$@" "$root"
    done
    nix-store -qR "$@" 2>/dev/null
)

# without PATHS OTHERS
without() { printf '%s\n' "$2" - "$1" | awk '$0 == "-" { listed = 1 } !seen[$0]++ && listed && /^\//'; }
