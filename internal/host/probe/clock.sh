# Measures time and waits.
# global: now - set by clock

# clock: sets now to the seconds since the host has booted. Scripts measure waits by it, because
# the time of day can jump, as when a new system sets it for the first time.
clock() {
    read -r now _ </proc/uptime
    now=${now%.*}
}

# nap SECONDS FIFO: sleeps for so long, or until somebody opens the FIFO. Looking more often for what is
# awaited would cost a small host more than that does.
nap() {
    if [ -p "$2" ]; then
        timeout "$1" cat "$2"
    else
        sleep "$1"
    fi
}
