# The beginning and the end of each script that brings paths.
# input: roots - the paths whose closures the copy brings
# input: toplevel - the system among them, or nothing
# global: links arriving - set by keep: the folder of all copies' links, and of this one's

# keep PATH...: protects $roots, and these paths that a copy of them brings, from the garbage collector, from the moment
# it arrives. A link to a path that isn't valid yet protects nothing, and becomes a root when the
# path is valid.
keep() {
    links=/nix/var/nix/gcroots/deploy-ssh-copy arriving=
    [ -w /nix/var/nix/gcroots ] || return 0
    arriving=${roots%%"
"*}
    arriving=$links/${arriving##*/}
    # shellcheck disable=SC2016 # the inner shell expands it
    mkdir -p "$arriving" && with_roots "$@" | xargs sh -c 'exec ln -sfn "$@" "$0"' "$arriving" || exit
    # A copy that was given up leaves its links. They go after a week.
    find $links -mindepth 1 -maxdepth 1 -type d -mtime +7 -exec rm -rf {} +
}

# with_roots PATH...: prints $roots and the other paths. The ln of uutils refuses a name that it gets twice.
with_roots() {
    local path newline='
'
    printf '%s\n' "$roots"
    for path; do
        case $roots$newline in *"$path$newline"*) ;; *) printf '%s\n' "$path" ;; esac
    done
}

# ended PROGRAM STATUS: reports a Nix that was killed or could not start, because it can't do so itself.
ended() {
    case $2 in
    137) echo "error: $1 was killed by signal 9" ;;
    12[6-9] | 1[3-9]?) echo "error: $1 ended with status $2" ;;
    esac
}

# arrived: ends a copy. Only the store's own answer proves that $roots are there. $toplevel is the system
# among them, if there is one. A link to it alone replaces the protection of what the copy has brought.
arrived() {
    # shellcheck disable=SC2086 # a list of paths
    nix-store --check-validity $roots 2>/dev/null || exit 1
    case $roots in *.drv*) exit 0 ;; esac # They stay protected until they are built.
    [ -n "$arriving" ] || return 0
    [ -z "$toplevel" ] || ln -sfn "$toplevel" "$links/last"
    rm -rf "$arriving"
}
