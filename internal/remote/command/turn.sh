# Lets one script at a time act on a host. It calls find_state, which gives a user who isn't root a folder of their own.
# uses: util/standin/state.sh
# input: orphaned - how many seconds a script can outlast its connection
# optional: hold_id - set if the deploy holds the host; see deploy/hold.sh

# one_at_a_time: waits until nobody else acts on this host any more: steps, and what places secrets. A deployer
# that has lost the connection may be back before the host has ended a command, which takes up to $orphaned seconds. It
# fails with status 75 if another deploy's command takes longer.
one_at_a_time() {
    # Whoever can read a lock can hold it.
    { [ -d "$runtime/deploy-ssh" ] || (umask 077 && mkdir -p "$runtime/deploy-ssh"); } &&
        exec 9>"$runtime/deploy-ssh/acting" && lock_turn && { ${hold_id:+hold}; return; }
    echo "another step has acted on this host for $orphaned s" >&2
    return 75
}

# lock_turn: locks descriptor 9. The lock lasts as long as that is open.
lock_turn() {
    if command -v flock >/dev/null; then
        flock -w "$orphaned" 9 9>&9
    else
        # shellcheck disable=SC2016 # Perl expands it
        perl -e '$SIG{ALRM} = sub { exit 1 }; alarm shift; open LOCK, ">&=9" and flock LOCK, 2 or exit 1' "$orphaned" 9>&9
    fi
}

find_state
