# Functions with which a host tells from its own state that nobody can reach it, for the rollback timer and for a trial boot. They
# compare it with what describe_network saw, so that a host is never blamed for lacking what it has never had. They send no packets.
# uses: network.sh
# optional: had_route had_sshd had_link had_address had_origin had_port had_peer had_rescue - as describe_network has printed them

in_emergency_mode() {
    timeout 30 systemctl -q is-active emergency.target || { [ -z "$had_rescue" ] && timeout 30 systemctl -q is-active rescue.target; }
}

# missing_mounts: prints on one line the required mounts that are not mounted. One whose device never came is not a failed unit.
missing_mounts() {
    timeout 30 systemctl --plain --no-legend --full --all --type=mount --state=failed,inactive list-units 2>/dev/null |
        REQUIRED=" $(timeout 30 systemctl -P Requires show local-fs.target 2>/dev/null | tr -d '"\134') " awk '
            { name = $1; gsub(/\\/, "", name) }
            index(ENVIRON["REQUIRED"], " " name " ") { printf "%s%s", (n++ ? ", " : ""), $1 }'
}

# gateway_is_silent: whether the gateway towards the deployer, or else that of the default route, has not answered ARP or neighbour discovery.
gateway_is_silent() {
    local gateway
    gateway=$({
        [ -z "$had_peer" ] || ip route get "$had_peer" 2>/dev/null
        [ -z "$had_route" ] || default_route "$had_route"
    } | grep ' via ' | sed -n '1s/.* via \([^ ]*\) dev \([^ ]*\).*/\1 dev \2/p')
    # shellcheck disable=SC2086 # three words
    [ -n "$gateway" ] && ip neighbour show to $gateway 2>/dev/null | grep -Eq 'FAILED|INCOMPLETE'
}

# has_our_address: whether the host has the address of our login. Unless that was static, any other on its link will do, as after a new lease.
has_our_address() {
    addresses | LINK=$had_link ADDRESS=$had_address ORIGIN=$had_origin awk '
        $2 == ENVIRON["ADDRESS"] || $1 == ENVIRON["LINK"] && ENVIRON["ORIGIN"] != "static" { found = 1 } END { exit !found }'
}

# network_fault: prints the kind of what the host's network has lost, or nothing.
network_fault() {
    command -v ip >/dev/null || return 0
    if [ -n "$had_route" ] && ! default_route "$had_route" >/dev/null; then echo no-default-route
    elif [ "$had_origin" = static ] && ! has_our_address; then echo lost-address
    elif [ -n "$had_link" ] && ! has_our_address; then echo no-address
    elif [ -n "$had_peer" ] && ! ip route get "$had_peer" >/dev/null 2>&1; then echo no-route
    elif gateway_is_silent; then echo silent-gateway
    fi
}

# host_fault: prints the kind of fault that keeps everybody out, or nothing. A missing login is no such fault.
host_fault() {
    local fault
    if in_emergency_mode; then echo emergency-mode
    elif fault=$(network_fault) && [ -n "$fault" ]; then echo "$fault"
    elif [ -n "$had_port" ] && ! listens "$login_address" "$had_port"; then echo no-listener
    elif [ -n "$had_sshd" ] && ! runs_sshd; then echo no-sshd
    fi
}

# fault_in_words KIND
fault_in_words() {
    local mounts
    case $1 in
    emergency-mode)
        mounts=$(missing_mounts)
        printf '%s\n' "it went into emergency mode${mounts:+, because $mounts failed}"
        ;;
    no-default-route) echo 'it had no default route' ;;
    lost-address) echo "it had lost its address $had_address on $had_link" ;;
    no-address) echo "it had no address on $had_link" ;;
    no-route) echo "it had no route to $had_peer" ;;
    silent-gateway) echo 'its gateway did not answer' ;;
    no-listener) echo "nothing listened on port $had_port" ;;
    no-sshd) echo 'sshd did not start' ;;
    esac
}

# evidence_of_failure: prints why the host can't be reached, or nothing.
evidence_of_failure() { fault_in_words "$(host_fault)"; }
