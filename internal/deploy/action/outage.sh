# Keeps a command running while its deployer replaces a lost connection.
# uses: acting.sh util/standin/timeout.sh
# input: outage - for how many more seconds it runs after attended has given up on a silent connection
# optional: patience - see remote/attended.sh
# hook: read_hold - there if hold_id is set; see probe/holdfile.sh
# optional: hold_id held_by held_until - set if the deploy has locked the host; see deploy/hold.sh

# hold_output: opens the other end of our output as descriptor 6, so that the end of the session sends the command no SIGPIPE.
# Only Linux can do that.
hold_output() { [ ! -p /proc/self/fd/1 ] || [ ! -r /proc/self/fd/1 ] || exec 6</proc/self/fd/1; }

# discard_output: the command would block when that pipe is full.
discard_output() { cat <&6 3<&- 6<&- & }

# has_lost_host: whether the deploy has released the host's lock, or another deploy or the guard has taken it.
has_lost_host() { [ -n "${hold_id:-}" ] && read_hold && { [ "${held_by:-}" != "$hold_id" ] || [ "${held_until:-}" = 0 ]; }; }

# await_deployer: returns when the command must stop. A connection that was closed leaves the deployer less time than a silent
# one: it knows about that already, unless it is dead.
# shellcheck disable=SC2317,SC2329 # attended calls it
await_deployer() {
    local connection=silent left="$outage" sign
    exec 9>&- 5<"$acting"
    while [ "$left" -gt 0 ] && is_our_command && ! has_lost_host; do
        left=$((left - 1))
        if [ "$connection" = silent ]; then
            timeout 1 sh -c 'read -r _' <&3
            case $? in
            0) left=$outage ;;
            1) connection=closed left=${patience:-0} && discard_output ;;
            esac
        else
            sleep 1
        fi
        while read -r sign <&5; do
            [ "$sign" = awaited ] || continue
            [ "$connection" != silent ] || discard_output
            connection=replaced left=$((${patience:-0} + outage))
        done
    done
    record_command stopped
}
