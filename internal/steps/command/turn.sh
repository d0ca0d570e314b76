# one_at_a_time: waits until nobody else acts on this host any more: steps, and what places secrets. A deployer
# that has lost the connection may be back before the host has ended a command, which takes up to $orphaned seconds. It
# fails with status 75 if another deploy's command takes longer.
one_at_a_time() {
    # Whoever can read a lock can hold it.
    { [ -d "$root/run/deploy-ssh" ] || (umask 077 && mkdir -p "$root/run/deploy-ssh"); } &&
        exec 9>"$root/run/deploy-ssh/acting" && flock -w "$orphaned" 9 9>&9 && { ${hold_id:+hold}; return; }
    echo "another step has acted on this host for $orphaned s" >&2
    return 75
}
