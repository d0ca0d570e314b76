# uses: privatecache.sh
# global: work - set by local_cache

# local_cache: makes an empty binary cache $work/cache on the disk, which goes when the script ends. Call private_cache first.
local_cache() {
    local left shell parent=/nix/var
    for left in $(set +f && echo /nix/var/deploy-ssh-patches.*.*); do # of a host that has lost its power
        shell=${left#*.}
        [ -d "/proc/${shell%.*}" ] || rm -rf "$left"
    done
    [ -w $parent ] || parent=/var/tmp
    work=$(mktemp -d $parent/deploy-ssh-patches.$$.XXXXXXXX) || exit
    trap 'rm -rf "$scratch" "$work"' EXIT
    mkdir "$work/cache" "$work/cache/nar" || exit
    # Nix asks the lowest number first, and a cache that names none has 0.
    printf 'StoreDir: /nix/store\nPriority: -1000\n' >"$work/cache/nix-cache-info" || exit
}
