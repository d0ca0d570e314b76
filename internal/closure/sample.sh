# Shows the deployer how paths grow while they arrive.
# input: missing - the paths that may arrive; empty if they are too many to list

# sampled FOLDER COMMAND ARG...: runs a command, and meanwhile calls sample every two seconds.
sampled() {
    local folder="$1" sampler status
    shift
    while sleep 2 >/dev/null && kill -0 $$ && sample "$folder"; do :; done 2>/dev/null 3<&- &
    sampler=$!
    "$@"
    status=$?
    kill -KILL "$sampler" 2>/dev/null
    wait "$sampler" 2>/dev/null
    return $status
}

# sample FOLDER: prints "writing BYTES PATH" for each path that Nix has locked, and for its archive in the folder, if one is
# named. Then it prints "sampled". It fails where it can't measure, because the deployer would take that for a stall.
sample() {
    local folder="$1" path sizes
    set --
    for path in ${missing:-$(find /nix/store -maxdepth 1 -name '*.lock' | sed 's/[.]lock$//')}; do
        if [ -e "$path.lock" ]; then
            set -- "$@" "$path"
        elif [ -n "$folder" ] && [ -e "$folder/${path##*/}" ]; then
            set -- "$@" "$folder/${path##*/}"
        fi
    done
    sizes=$(du -sb /dev/null "$@")
    [ -n "$sizes" ] || return
    # shellcheck disable=SC2086 # pairs of words
    set -- $sizes
    while shift 2 && [ $# -ge 2 ]; do echo "writing $1 $2"; done
    echo sampled
}
