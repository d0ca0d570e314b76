# Adds paths to this host's store whose archives come from a build host, one after the other.
#   roots, toplevel, missing   as in direct.sh
#   greeting, heads            what the receiving end of an ssh:// store reads first, and a line for each
#                              path: the size of its archive, and what comes before it; in base64
#   unpack                     the command that unpacks the archives
#   address, port, user        where to fetch them; without an address the deployer relays them
#   inner_address, inner_port  where to try next, if anywhere
#   host_keys, key_size        the build host's keys, and the size of the login key on descriptor 3
set -f
private_cache
# shellcheck disable=SC2086 # a list of paths
keep $roots $missing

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

# The names, references and hashes come from the deployer, so the stream can't add other paths or contents.
headed() {
    printf '%s\n' "$greeting" | base64 -d
    [ "$(head -c 16 | wc -c)" -eq 16 ] || return # the build host's greeting
    while read -r size head <&5; do
        printf '%s\n' "$head" | base64 -d && head -c "$size" || return
        echo passed >&4
    done 5<"$scratch/heads"
    cat >/dev/null
}

printf '%s\n' "$heads" >"$scratch/heads" || exit
{
    if [ -n "$address" ]; then fetched; else relayed; fi | { { [ -z "$address" ] || greeted; } && $unpack 2>/dev/null; } | headed |
        nix-store --serve --write >/dev/null || killed $? >&2
} 4>&1
arrived
