# Passes a stream of paths to this host's nix-daemon, and prints its answers. It fails while the host lacks any of $roots.
# Names, references and hashes come from the deployer, so a build host can't add other paths or contents.
# uses: archives.sh assemble.sh keep.sh leftovers.sh privatecache.sh sample.sh
# input: missing - the paths
# input: greeting - what the daemon reads first, as a format for printf
# input: unpack - the command that decompresses the stream
# optional: inline - the whole stream in base64, if it is short; otherwise it comes on descriptor 3
# optional: patches - 1 if the stream is a plan for assemble, with the data in between
# optional: plan - that for a stream from a build host, which has only archives
# optional: address port user - where to fetch that stream, unless the deployer relays it
# optional: inner_address inner_port - where to try next, if anywhere
# optional: host_keys key_size - the build host's keys, and the size of the login key on descriptor 3
# optional: unasked - 1 if no preflight has run
# optional: room - how many KiB the store must have free
# hook: attended

# The key works once, so a second login never repeats what the first has printed.
fetched() {
    (umask 077 && head -c "$key_size" <&3 >"$scratch/key") || return
    printf '%s\n' "$host_keys" | sed 's/^/build-host /' >"$scratch/known" || return
    login "$address" "$port" || [ -z "$inner_address" ] || login "$inner_address" "$inner_port"
}

# login ADDRESS PORT: uses none of the host's own settings, keys or known hosts.
login() {
    attended ssh -F /dev/null -T -i "$scratch/key" -o IdentitiesOnly=yes -o IdentityAgent=none \
        -o PreferredAuthentications=publickey -o BatchMode=yes -o LogLevel=ERROR \
        -o StrictHostKeyChecking=yes -o HostKeyAlias=build-host -o CheckHostIP=no \
        -o UserKnownHostsFile="$scratch/known" -o GlobalKnownHostsFile=/dev/null \
        -o ConnectTimeout=5 -o ServerAliveInterval=10 -p "$2" -l "$user" -- "$1" false
}

# Drops what the build host's login prints before the command of the key: see offer in buildhost.sh.
greeted() {
    # shellcheck disable=SC2016 # the inner shell expands it
    timeout 60 sh -c 'while read -r line; do [ "$line" != "deploy-ssh archives" ] || exit 0; done; exit 1'
}

# Each piece follows a line with its size. The limit frees the store's locks when the deployer is gone. A piece goes into a
# file, so that the limit doesn't count the time in which the store is busy.
pieces() {
    # shellcheck disable=SC2016 # the inner shell expands it
    while timeout 60 sh -c 'read -r size && [ "$size" -gt 0 ] && exec head -c "$size"' <&3 >"$scratch/piece"; do
        cat "$scratch/piece" && moving || return
    done
}

unpacked() {
    if [ -n "$plan" ]; then
        $unpack | assemble 5<"$scratch/plan"
    elif [ "$patches" = 1 ]; then
        $unpack | assemble 5<&0
    else
        $unpack
    fi
}

requests() {
    # shellcheck disable=SC2059 # see above
    printf "$greeting"
    if [ -n "$address" ]; then
        fetched 6>&- | { greeted && unpacked; }
    elif [ -n "$inline" ]; then
        printf '%s\n' "$inline" | base64 -d | unpacked
    else
        pieces | unpacked
    fi
    end_requests 6>&-
}

# A daemon that only forwards to the system's needs a pipe as its output, and Lix's makes that non-blocking.
add_paths() { { requests | { nix-daemon --stdio 2>&1 || ended nix-daemon $?; } | cat; } 6>&1; }

set -f
if [ "${room:-0}" -gt 0 ]; then
    free=$(df -Pk /nix/store | { read -r _ && read -r _ _ _ blocks _ && echo "$blocks"; })
    [ "$free" -ge "$room" ] || exit 1
fi
private_cache
# shellcheck disable=SC2086 # a list of paths
keep $missing
if [ "$unasked" = 1 ] && has_leftovers "$missing"; then echo 'leftovers yes'; fi
[ -z "$plan" ] || printf '%s' "$plan" >"$scratch/plan" || exit
if [ "$patches" = 1 ]; then
    make_work || exit
    trap 'rm -rf "$scratch" "$work"' EXIT
fi
if [ -n "$inline" ]; then add_paths; else sampled add_paths; fi
arrived
