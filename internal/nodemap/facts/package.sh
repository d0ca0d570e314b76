# The store paths that may be outputs of the package $name, in profiles and in running processes. summarisePackage picks the right ones.
# uses: say.sh
# optional: name - from the environment
# global: pattern - matches those paths

export LC_ALL=C
pattern="/nix/store/[0-9a-z]\{32\}-${name}[^/ ]*"

# list_profiles: Nix has a root for each generation of a profile, wherever that is.
list_profiles() {
    {
        printf '%s\n' /nix/var/nix/profiles/*-link /nix/var/nix/profiles/*/*-link /nix/var/nix/profiles/*/*/*-link
        find /nix/var/nix/gcroots/auto/ -type l -exec readlink {} + 2>/dev/null
    } | sed -n 's/-[0-9][0-9]*-link$//p' | sort -u
}

# say_closure LINK: fails if Nix can't list it.
say_closure() {
    local closure path
    closure=$(nix-store --query --requisites "$1") || return
    printf '%s\n' "$closure" | grep -x "$pattern" | while read -r path; do say installed "$path $1"; done
}

# is_hidden PATH: whether a folder on the way to it is closed to this user.
is_hidden() {
    while [ -n "$1" ] && [ ! -e "$1" ]; do set -- "${1%/*}"; done
    [ -n "$1" ] && [ ! -x "$1" ]
}

# list_loaded: prints "loaded PATH CGROUP" for each process that maps such a path, even a deleted one, and "denied process" for each that
# this user may not read.
list_loaded() {
    local line controller path cgroup
    grep -Ho "$pattern" /proc/[0-9]*/maps 2>&1 | uniq | while read -r line; do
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

needs Nix command -v nix-store
say name "$name"
say uid "$(id -u)"
[ ! -e /run/current-system ] || say_closure /run/current-system || exit
list_profiles | while IFS= read -r profile; do
    if [ -e "$profile" ]; then
        say_closure "$profile" 2>/dev/null || say unlisted "$profile"
    elif is_hidden "$profile"; then
        say unlisted "$profile"
    fi
done
if [ -d /proc/self ]; then
    list_loaded | sort -u | while read -r field value; do say "$field" "$value"; done
else
    say denied all
fi
