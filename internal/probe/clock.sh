# Measures time and waits.
# global: now - set by clock

# clock: sets now to the seconds since the host has booted. Scripts measure waits by it, because
# the time of day can jump, as when a new system sets it for the first time.
clock() {
    read -r now _ </proc/uptime
    now=${now%.*}
}

# nap SECONDS FIFO [FILE...]: sleeps for so long, or until somebody calls wake for the FIFO. That is lost unless we have the FIFO open, so
# this first looks for the awaited FILEs itself. Bash needs no process for that, but the read of other shells has no time limit.
nap() {
    local seconds="$1"
    shift
    if [ ! -p "$1" ]; then
        sleep "$seconds"
    elif [ -n "${BASH_VERSION:-}" ]; then
        # shellcheck disable=SC3045,SC2162 # only bash comes here
        { shift && any_exists "$@" || read -t "$seconds" _; } <>"$1"
    else
        # shellcheck disable=SC2016 # the inner shell expands it
        timeout "$seconds" sh -c 'fifo=$1; shift; for file; do [ ! -e "$file" ] || exit 0; done; : <"$fifo"' nap "$@"
    fi
}

any_exists() {
    local file
    for file; do [ ! -e "$file" ] || return 0; done
    return 1
}

# wake FIFO: ends a nap, if there is one.
wake() { [ ! -p "$1" ] || echo 1<>"$1"; }
