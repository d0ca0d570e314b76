# preflight: prints what this host lacks of a closure and how it can get it, as "NAME VALUE" lines.
# It writes nothing but a private cache, which it removes.
# uses: askcache.sh incaches.sh leftovers.sh memory.sh privatecache.sh serves.sh
# input: paths - the closure
# input: caches - 1 to try the host's substituters
# input: few large - asks the substituters for the missing paths when these are at most so many and none
#   of the large ones (hash parts) is among them
# input: verifies - 1 to look for leftovers from before the boot
# input: streams - 1 to find out whether the store can read a stream of archives
preflight() (
    set -f
    say() { printf '%s %s\n' "$1" "$2"; }
    nix() { command nix --extra-experimental-features nix-command "$@"; }
    private_cache
    verb='' deepest='' store_folder=/nix/store/
    # Each start of Nix takes time, so this one runs beside the next.
    { nix config show || nix show-config; } >"$scratch/settings" 2>/dev/null &

    # Finds the file system that the store is on.
    [ -d /proc/self ] || say not-linux yes
    [ ! -d /proc/self ] || while read -r _ _ _ _ point _ rest; do
        case $store_folder in
        "${point%/}/"*)
            # The deepest mount counts, and the last of several in one place.
            [ ${#point} -ge ${#deepest} ] && deepest=$point options_there=${rest##* - }
            ;;
        esac
    done </proc/self/mountinfo
    # NixOS mounts the store read-only in its place, and Nix can write all the same. It can't when the
    # file system itself is read-only.
    case ${options_there##* } in ro | ro,*)
        say read-only "$deepest"
        say preflight complete
        exit 0
        ;;
    esac

    # shellcheck disable=SC2086 # the words of the line: type, device, options
    set -- $options_there
    case $1,$3, in
    zfs,*) [ "$(zfs get -H -o value compression "$2" 2>/dev/null)" = off ] || say store-compresses yes ;;
    *,compress=no,* | *,compression=none,*) ;;
    btrfs,*compress* | bcachefs,*compression=* | f2fs,*compress_algorithm=*) say store-compresses yes ;;
    btrfs,*) case $(lsattr -d /nix/store 2>/dev/null) in *c*' /nix/store') say store-compresses yes ;; esac ;;
    esac

    if [ "$verifies" = 1 ] && has_leftovers "$paths"; then say leftovers yes; fi &
    if [ "$streams" = 1 ] && ! nix_serves; then say no-serve yes; fi &
    say limit "free-memory $(free_memory)" &
    missing=$(printf '%s\n' "$paths" | xargs nix-store --check-validity --print-invalid) || { wait && exit 1; }
    for path in $missing; do
        say missing "$path"
        few=$((few - 1)) hash=${path#/nix/store/}
        case " $large " in *" ${hash%%-*} "*) few=-1 ;; esac
    done

    # shellcheck disable=SC2046 # the words of the line: device, size, used, free
    set -- $(df -Pk /nix/store 2>/dev/null | tail -n 1)
    [ -n "$4" ] && say store-free "$4"

    # Finds out what the store takes from this user. Each start of Nix takes time, so this asks only
    # what matters.
    wait
    command -v nix >/dev/null || say no-nix yes
    ! command -v zstd >/dev/null || say zstd yes
    [ -w /nix/var ] || say no-scratch yes
    settings() { sed -n "s/^$1 = //p" "$scratch/settings"; }
    sed -En 's/^(max-jobs|max-substitution-jobs|http-connections|download-buffer-size) = /limit \1 /p' "$scratch/settings"
    ping() {
        verb=info
        store=$(nix store info 2>&1) && return
        verb=ping # up to Nix 2.18
        store=$(nix store ping 2>&1)
    }
    trusted() {
        case ${NIX_REMOTE:-auto} in auto | local) [ -w /nix/var/nix/db ] && return ;; esac
        ping
        case $store in *'Trusted: 1'*) return 0 ;; *'Trusted: 0'*) return 1 ;; esac
        # Before Nix 2.14 the daemon doesn't say.
        user=$(id -un) groups=" $(id -Gn) "
        for who in $(settings trusted-users); do
            case $who in "$user" | '*') return 0 ;; @*) case $groups in *" ${who#@} "*) return 0 ;; esac ;; esac
        done
        return 1
    }
    if ! trusted; then
        say untrusted "$(id -un)"
        for key in $(settings trusted-public-keys); do say trusted-key "${key%%:*}"; done
    fi

    # Nix would wait for a dead substituter at every path.
    if [ "$caches" = 1 ] && [ -n "$missing" ] && substituters=$(settings substituters) && [ -n "$substituters" ]; then
        [ -n "$verb" ] || ping
        answers=$(
            for url in $substituters; do
                {
                    if said=$(ask_cache 4 "$url" $verb --option connect-timeout 3 --option download-attempts 1 2>&1); then
                        say cache "$url"
                    else
                        say dead-cache "$url $(printf '%s' "$said" | grep -m 1 -o 'error:.*')"
                    fi
                } &
            done
            wait
        )
        [ -n "$answers" ] && printf '%s\n' "$answers"
        live=$(printf '%s\n' "$answers" | sed -n 's/^cache //p' | tr '\n' ' ')
        [ "$few" -ge 0 ] && [ -n "$live" ] && in_caches 5 "$missing" "$live"
    fi
    say preflight complete
)
