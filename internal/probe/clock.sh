# Measures time and waits.
# global: now - set by clock

# clock: sets now to the seconds since the host has booted. Scripts measure waits by it, because
# the time of day can jump, as when a new system sets it for the first time.
clock() {
    read -r now _ </proc/uptime
    now=${now%.*}
}

# nap SECONDS FIFO [FILE...]: sleeps for so long, or until somebody opens the FIFO. Looking more often for what is
# awaited would cost a small host more than that does. A FIFO doesn't remember a wake-up that came while the waiting process
# was still starting, so that process first looks for the awaited FILEs itself. Bash's read -t would need no process, but
# it can miss its alarm on a stalled host, and the guard would then wait for ever.
nap() {
    local seconds="$1"
    shift
    if [ -p "$1" ]; then
        # shellcheck disable=SC2016 # the inner shell expands it
        timeout "$seconds" sh -c 'fifo=$1; shift; for file; do [ ! -e "$file" ] || exit 0; done; : <"$fifo"' nap "$@"
    else
        sleep "$seconds"
    fi
}
