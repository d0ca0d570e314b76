#!/usr/bin/env bash
# usage: unshare --net delay.sh NETWORK MILLISECONDS NEAR FAR
# Connects a new network namespace, which gets the address FAR, to the namespace with the path NETWORK, which gets NEAR.
# Each packet takes MILLISECONDS in each direction. The script prints "ready", and removes the link when its input ends.
set -eu
network=$1 delay=$2 near=$3 far=$4
device=delay$$
dir=$(mktemp -d)
children=()
trap 'kill "${children[@]}" 2>/dev/null || :; wait; rm -rf "$dir"' EXIT

in_near() { nsenter --net="$network" "$@"; }

add_netem() { "$@" tc qdisc add dev "$device" root netem delay "${delay}ms" limit 100000; }

# await COMMAND...: waits up to 30 seconds for the command to succeed.
await() {
    for _ in {1..300}; do
        if "$@" >/dev/null 2>&1; then return 0; fi
        sleep 0.1
    done
    "$@" >&2
}

# start_wirefilter: connects two tap devices. Only wirefilter's second plug can be a tap, so the first is a hub.
start_wirefilter() {
    if ! command -v vde_switch >/dev/null || ! command -v wirefilter >/dev/null; then
        echo 'the kernel has no netem; install the Debian packages vde-switch and vde-wirefilter' >&2
        exit 1
    fi
    # Both programs end with their console, so they get one that stays open and silent.
    mkfifo "$dir/console"
    vde_switch --hub --tap near --sock "$dir/hub" <>"$dir/console" >&2 &
    children+=($!)
    await test -S "$dir/hub/ctl"
    wirefilter -v "$dir/hub:tap://$device" -d "$delay" <>"$dir/console" >&2 &
    children+=($!)
    await ip link show near
    await ip link show "$device"
}

ip link add "$device" type veth peer name near
has_netem=yes
if ! add_netem env 2>/dev/null; then
    has_netem=no
    ip link delete "$device"
    start_wirefilter
fi
ip link set near netns "$network" name "$device"
[ $has_netem = no ] || add_netem in_near

# Both ends have the same hardware address and no ARP, which would add a round trip now and then.
ip link set "$device" address 02:00:00:00:00:01 arp off up
ip address add "$far" peer "$near" dev "$device"
in_near ip link set "$device" address 02:00:00:00:00:01 arp off up
in_near ip address add "$near" peer "$far" dev "$device"

# Most machines use CUBIC, which starts slowly again after each pause. BBR, the default of some kernels, does not.
ip route add "$near" dev "$device" congctl cubic metric 1
ip route delete "$near" dev "$device" proto kernel
in_near ip route add "$far" dev "$device" congctl cubic metric 1
in_near ip route delete "$far" dev "$device" proto kernel

echo ready
read -r _ || :
