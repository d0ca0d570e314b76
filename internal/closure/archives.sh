# Talks to Nix's daemon without waiting for its answers.

# keep_open: follows the last request. The daemon stops as soon as its input is closed, however much of that is still unread.
# These zeros are more than a pipe holds, and the daemon ends when it takes the first ones for an unknown request.
keep_open() { head -c 4194304 /dev/zero 2>/dev/null; }

# print_archives REQUESTS SIZES: prints archives from this machine's store, one after the other, with one start of Nix.
# REQUESTS is a format for printf.
print_archives() {
    local size said
    {
        said=$({
            # shellcheck disable=SC2059 # see above
            { printf "$1" && keep_open; } | nix-daemon --stdio | {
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
