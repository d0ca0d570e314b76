# Finds the profiles and processes that use paths of the store.

# list_profiles: Nix has a root for each generation of a profile, wherever that is.
list_profiles() {
    {
        printf '%s\n' /nix/var/nix/profiles/*-link /nix/var/nix/profiles/*/*-link /nix/var/nix/profiles/*/*/*-link
        find /nix/var/nix/gcroots/auto/ -type l -exec readlink {} + 2>/dev/null
    } | sed -n 's/-[0-9][0-9]*-link$//p' | sort -u
}

# is_hidden PATH: whether a folder on the way to it is closed to this user.
is_hidden() {
    while [ -n "$1" ] && [ ! -e "$1" ]; do set -- "${1%/*}"; done
    [ -n "$1" ] && [ ! -x "$1" ]
}

# list_mapped PATTERN: prints "/proc/PID/maps:PATH" for each such path that a process maps, even a deleted one, and grep's errors.
list_mapped() {
    grep -Ho "$1" /proc/[0-9]*/maps 2>&1 | uniq
}

# add_cgroups: turns the lines of list_mapped into "loaded PATH CGROUP", or "denied process" for a process that this user may not read.
add_cgroups() {
    local line controller path cgroup
    while read -r line; do
        case $line in
        *': Permission denied' | *': Operation not permitted') echo denied process ;;
        /proc/*)
            cgroup=/
            # Where both versions of cgroups are mounted, systemd may use only one.
            while IFS=: read -r _ controller path; do
                case $controller,$path in ,/?* | name=systemd,/?*) cgroup=$path ;; esac
            done 2>/dev/null <"${line%%/maps:*}/cgroup" && printf 'loaded %s %s\n' "${line#*:}" "$cgroup"
            ;;
        esac
    done
}
