# Shows the deployer how paths grow while they arrive.
# input: missing - the paths that may arrive

# sampled COMMAND ARG...: runs a command, and meanwhile calls sample every two seconds.
sampled() {
    local sampler
    while sleep 2 >/dev/null && kill -0 $$ && sample; do :; done 2>/dev/null 3<&- &
    sampler=$!
    "$@"
    kill -KILL "$sampler" 2>/dev/null
    wait "$sampler" 2>/dev/null
}

# sample: prints "writing BYTES PATH" for each path that Nix has locked and each folder in which it unpacks one, "hidden" for such a
# folder that only root can read, and then "sampled". It fails where it can't measure, because the deployer would take that for a stall.
sample() {
    local path sizes
    set --
    for path in $missing; do
        [ ! -e "$path.lock" ] || set -- "$@" "$path"
    done
    for path in $(set +f && echo /nix/store/tmp-*); do
        if [ -r "$path" ]; then
            set -- "$@" "$path"
        elif [ -e "$path" ]; then
            echo hidden
        fi
    done
    sizes=$(du -sb /dev/null "$@")
    [ -n "$sizes" ] || return
    # shellcheck disable=SC2086 # pairs of words
    set -- $sizes
    while shift 2 && [ $# -ge 2 ]; do echo "writing $1 $2"; done
    echo sampled
}
