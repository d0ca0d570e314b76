# Functions for awk that compare the conditions of a rule with our login.
#
# uses: probe/network.sh
# input: dir - the deploy's folder
# optional: had_peer had_port login_address - our login; see load_network

# is_tunnel LINK: a tunnel can have any name, but then it has no hardware address.
is_tunnel() { [ "$1" != lo ] && { ! is_uplink "$1" || ip -o link show dev "$1" 2>/dev/null | grep -q link/none; }; }

# may_filter_login iptables|ip6tables|nft: whether our login may use that address family. The packets of a tunnel can have either
# one, and so can those of a proxy on the host.
may_filter_login() {
    local link
    case $1,$had_peer in nft,* | *, | iptables,*.* | ip6tables,*:*) return 0 ;; esac
    link=$(sed 's/.*dev //' "$dir/before.route")
    [ "${link:-lo}" = lo ] || is_tunnel "$link"
}

# awk_with_login PROGRAM FILE...: the program gets the variables peer, address, port and link, which are empty if unknown, and tunnel.
awk_with_login() {
    local program="$1" link tunnel=0
    shift
    link=$(sed 's/.*dev //' "$dir/before.route")
    if is_tunnel "$link"; then tunnel=1; fi
    awk -v peer="$had_peer" -v address="$login_address" -v port="$had_port" -v link="$link" -v tunnel=$tunnel '
        function binary(number, width,    digits) {
            for (digits = ""; width-- > 0; number = int(number / 2)) digits = (number % 2) digits
            return digits
        }
        function hex(text) { return text == "" ? 0 : 16 * hex(substr(text, 1, length(text) - 1)) + index("123456789abcdef", substr(text, length(text))) }
        function bits(ip,    part, parts, i, all) {
            if (split(ip, part, "::") == 2) return bits(part[1]) binary(0, 128 - length(bits(part[1]) bits(part[2]))) bits(part[2])
            parts = split(ip, part, /[.:]/)
            for (i = 1; i <= parts; i++) all = all (index(ip, ".") ? binary(part[i], 8) : binary(hex(part[i]), 16))
            return all
        }
        function in_network(ip, network,    part, size) {
            if (split(network, part, "-") == 2) return length(bits(ip)) == length(bits(part[1])) && bits(part[1]) <= bits(ip) && bits(ip) <= bits(part[2])
            size = split(network, part, "/") == 2 ? part[2] : 128
            return length(bits(ip)) == length(bits(part[1])) && substr(bits(ip), 1, size) == substr(bits(part[1]), 1, size)
        }
        function has_port(list,    item, i, ends, last) {
            for (i = split(list, item, ","); i > 0; i--) {
                last = split(item[i], ends, /[-:]/)
                if (ends[1] + 0 <= port + 0 && port + 0 <= ends[last] + 0) return 1
            }
            return 0
        }'"$program" "$@"
}
