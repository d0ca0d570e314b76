# Lists the failed units inside NixOS containers. A host without containers starts no process for this.
# optional: states - set by look in steady.sh

# say_containers all|described: asks all running containers, or those that unit_states has described, side by side.
say_containers() {
    local link unit asked=''
    for link in /run/systemd/units/invocation:container@*.service; do
        [ -L "$link" ] || continue
        unit=${link#*:}
        [ "$1" = all ] || is_described "$unit" || continue
        failures_inside "$unit" &
        asked="$asked $!"
    done
    # shellcheck disable=SC2086 # a list of processes
    [ -z "$asked" ] || wait $asked
}

is_described() { printf '%s\n' "$states" | UNIT=$1 awk '$1 == ENVIRON["UNIT"] && / Type=/ { found = 1 } END { exit !found }'; }

# failures_inside UNIT: prints "inside UNIT read|unread FAILED...", with the units that wait for a restart after a failure. The
# container chooses these names. The line must fit into one write to a pipe, so that it can't mix with another.
failures_inside() {
    local machine="${1#container@}"
    {
        timeout -k 1 10 systemctl --machine="${machine%.service}" --state=failed,auto-restart --property=Id,Result show '*' &&
            printf '\ncomplete\n'
    } </dev/null 2>/dev/null | head -c 100000 | UNIT=$1 awk -v RS= '
        !/Result=success/ && match($0, /Id=[-A-Za-z0-9:_.@\\]+/) && length(failed) + RLENGTH < 3000 {
            failed = failed " " substr($0, RSTART + 3, RLENGTH - 3)
        }
        { state = $0 }
        END { print "inside", ENVIRON["UNIT"], (state == "complete" ? "read" : "unread") failed }'
}
