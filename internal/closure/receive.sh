# Adds paths to this host's store whose archives come one after the other. It prints "next" before each, and after the last.
# The names, references and hashes come from the deployer, so the stream can't add other paths or contents.
# uses: keep.sh localcache.sh privatecache.sh sample.sh
# input: missing - as in direct.sh
# input: method - serve; copy, for a Nix without --serve; or repair, to replace valid paths
# input: heads - a line for each path: the size of its archive, its description in base64 and, except for serve, its name
# input: greeting - what the receiving end of an ssh:// store reads first, in base64
# input: served - 1 if the sender's own greeting precedes the archives
# input: unpack - the command that unpacks the archives
# input: address port user - where to fetch them; without an address the deployer relays them
# input: inner_address inner_port - where to try next, if anywhere
# input: host_keys key_size - the build host's keys, and the size of the login key on descriptor 3
# hook: attended
set -f
private_cache
# shellcheck disable=SC2086 # a list of paths
keep $missing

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

# Each piece follows a line with its size. The limit frees the store's locks when the deployer is gone.
relayed() {
    # shellcheck disable=SC2016 # the inner shell expands it
    while timeout 120 sh -c 'read -r size && [ "$size" -gt 0 ] && exec head -c "$size"' <&3; do :; done
}

archives() {
    if [ -n "$address" ]; then
        fetched | { greeted && $unpack 2>/dev/null; }
    else
        relayed | $unpack 2>/dev/null
    fi
}

# each_archive COMMAND: calls the command with the words of each head. It must read that archive.
each_archive() {
    local size description name
    echo next >&4
    [ "$served" = 0 ] || [ "$(head -c 16 | wc -c)" -eq 16 ] || return
    while read -r size description name <&5; do
        "$1" "$size" "$description" "$name" || return
        echo next >&4
    done 5<"$scratch/heads"
    cat >/dev/null
}

announce() { printf '%s\n' "$2" | base64 -d && head -c "$1"; }

add_by_serve() {
    archives | { printf '%s\n' "$greeting" | base64 -d && each_archive announce; } |
        nix-store --serve --write >/dev/null || killed $?
} 4>&1

# add_file SIZE NARINFO NAME: puts one archive into the local cache, from which Nix takes it.
add_file() {
    local archive="$work/cache/nar/$3" cache="file://$work/cache"
    head -c "$1" >"$archive" && [ "$(wc -c <"$archive")" -eq "$1" ] || return
    printf '%s\n' "$2" | base64 -d >"$work/cache/${3%%-*}.narinfo" || return
    if [ "$method" = repair ]; then
        nix-store --repair-path "/nix/store/$3" --option substitute true --option substituters "$cache?trusted=true"
    else
        nix --extra-experimental-features nix-command copy --no-recursive --no-check-sigs --from "$cache" "/nix/store/$3"
    fi </dev/null >&2 && rm "$archive"
}

add_by_files() { archives | each_archive add_file; } 4>&1

printf '%s\n' "$heads" >"$scratch/heads" || exit
if [ "$method" = serve ]; then
    sampled '' add_by_serve
else
    local_cache
    sampled "$work/cache/nar" add_by_files || exit
fi
arrived
