# Defines preflight, which prints what this host lacks of a closure and how it can get it, as "NAME VALUE" lines.
# It writes nothing but a private cache, which it removes.
# uses: askcache.sh incaches.sh leftovers.sh memory.sh privatecache.sh
# input: paths - the closure
# input: caches - 1 to try the host's substituters
# input: cache_wait - how many seconds each has for its answer
# input: verifies - 1 to look for leftovers from before the boot

say() { printf '%s %s\n' "$1" "$2"; }
run_nix() { nix --extra-experimental-features nix-command "$@"; }
setting() { sed -n "s/^$1 = //p" "$scratch/settings"; }

preflight() (
    set -f
    private_cache
    if ! say_file_system; then
        say preflight complete
        exit 0
    fi

    # Each start of Nix takes time, so these run side by side.
    { run_nix config show || run_nix show-config; } >"$scratch/settings" 2>/dev/null &
    if [ "$verifies" = 1 ] && has_leftovers "$paths"; then say leftovers yes; fi &
    say_means &
    missing=$(printf '%s\n' "$paths" | xargs nix-store --check-validity --print-invalid) || { wait && exit 1; }
    wait

    for path in $missing; do say missing "$path"; done
    sed -En 's/^(max-jobs|max-substitution-jobs|http-connections|download-buffer-size) = /limit \1 /p' "$scratch/settings"
    [ "${NIX_REMOTE:-}" = local ] || say behind-daemon yes
    if ! is_trusted; then
        say untrusted "$(id -un)"
        [ "$(setting require-sigs)" != false ] || say takes-unsigned yes
        for key in $(setting trusted-public-keys); do say trusted-key "${key%%:*}"; done
    fi
    if [ "$caches" = 1 ] && [ -n "$missing" ]; then say_caches "$missing"; fi
    say preflight complete
)

# say_file_system: describes the one that the store is on, and fails if it is read-only.
say_file_system() {
    local mount options
    if [ ! -d /proc/self ]; then
        say not-linux yes
        return 0
    fi
    # The deepest mount counts, and the last of several in one place.
    mount=$(awk '$5 ~ "^/(nix(/store)?)?$" && length($5) >= length(point) { point = $5; line = $0 }
        END { print point, line }' /proc/self/mountinfo)
    options=${mount##* - }
    # NixOS mounts the store read-only in its place, and Nix can write all the same. It can't when the
    # file system itself is read-only.
    case ${options##* } in ro | ro,*)
        say read-only "${mount%% *}"
        return 1
        ;;
    esac

    # shellcheck disable=SC2086 # the words of the line: type, device, options
    set -- $options
    case $1,$3, in
    zfs,*) [ "$(zfs get -H -o value compression "$2" 2>/dev/null)" = off ] || say store-compresses yes ;;
    *,compress=no,* | *,compression=none,*) ;;
    btrfs,*compress* | bcachefs,*compression=* | f2fs,*compress_algorithm=*) say store-compresses yes ;;
    btrfs,*) case $(lsattr -d /nix/store 2>/dev/null) in *c*' /nix/store') say store-compresses yes ;; esac ;;
    esac
}

# say_means: the free disk and memory, and the programs that some ways of copying need.
say_means() {
    # shellcheck disable=SC2046 # the words of the line: device, size, used, free
    set -- $(df -Pk /nix/store 2>/dev/null | tail -n 1)
    [ -z "$4" ] || say store-free "$4"
    say limit "free-memory $(free_memory)"
    command -v nix >/dev/null || say no-nix yes
    ! command -v zstd >/dev/null || say zstd yes
    [ -w /nix/var ] || say no-scratch yes
}

# is_trusted: whether this user may skip the store's check of signatures.
is_trusted() {
    local user groups who
    case ${NIX_REMOTE:-auto} in auto | local) [ -w /nix/var/nix/db ] && return ;; esac
    case $(run_nix store info 2>&1 || run_nix store ping 2>&1) in
    *'Trusted: 1'*) return 0 ;;
    *'Trusted: 0'*) return 1 ;;
    esac
    # Before Nix 2.14 the daemon doesn't say.
    user=$(id -un) groups=" $(id -Gn) "
    for who in $(setting trusted-users); do
        case $who in "$user" | '*') return 0 ;; @*) case $groups in *" ${who#@} "*) return 0 ;; esac ;; esac
    done
    return 1
}

# say_caches MISSING: names the substituters that answer, because Nix would wait for a dead one at every path, and
# the paths that they have.
say_caches() {
    local substituters verb=info answers live
    substituters=$(setting substituters)
    [ -n "$substituters" ] || return 0
    run_nix store info >/dev/null 2>&1 || verb=ping # up to Nix 2.18
    answers=$(
        for url in $substituters; do try_cache "$url" $verb & done
        wait
    )
    [ -z "$answers" ] || printf '%s\n' "$answers"
    live=$(printf '%s\n' "$answers" | sed -n 's/^cache //p' | tr '\n' ' ')
    [ -z "$live" ] || in_caches 20 "$1" "$live"
}

# try_cache URL VERB
try_cache() {
    local said
    if said=$(ask_cache "$cache_wait" "$1" "$2" --option connect-timeout $((cache_wait - 1)) --option download-attempts 1 2>&1); then
        say cache "$1"
    else
        say dead-cache "$1 $(printf '%s' "$said" | grep -m 1 -o 'error:.*')"
    fi
}
