# Talks to Nix's daemon without waiting for its answers. The daemon stops as soon as its input is closed, however much of that is
# still unread. So the input stays open, and a last request ends the daemon.

# last_request: prints one that the daemon doesn't know. A nix-daemon that only forwards drops the remaining answers if more follows.
last_request() { printf '\0\0\0\0\0\0\0\0'; }

# end_requests: ends requests that may have been cut short. The daemon then takes the last one for a part of an archive and waits for
# the rest, so more zeros follow after a while: more than a frame and a pipe hold. Nobody waits for that process.
end_requests() {
    last_request
    sh -c 'sleep 2; exec head -c 4194304 /dev/zero' 2>/dev/null 3<&- &
}

# print_archives REQUESTS SIZES: prints archives from this machine's store, one after the other, with one start of Nix.
# REQUESTS is a format for printf. On Linux, writing to /dev/stdin opens the pipe's other end, so the daemon holds its own input open.
print_archives() {
    local size said
    {
        said=$({
            # shellcheck disable=SC2059 # see above
            { printf "$1" && last_request; } | nix-daemon --stdio 7>/dev/stdin | {
                skip_messages && for size in $2; do skip_messages && head -c "$size" || exit; done
            }
        } 2>&1 >&4) || { echo "error: reading paths from the Nix store failed: $said" >&2 && return 1; }
    } 4>&1
}

# skip_messages: reads what precedes the daemon's next answer. That ends with STDERR_LAST, which is "stla" in words of 8 bytes.
skip_messages() {
    local left=200
    until [ "$(exec head -c 8)" = stla ]; do
        left=$((left - 1))
        [ $left -gt 0 ] || return
    done 2>/dev/null # bash warns about the zeros
}
