# Functions for awk that compare addresses and ports with those of our login.
#
# optional: had_peer had_port login_address - our login; see load_network

# awk_with_login PROGRAM ARGUMENT...: the program gets the variables peer and address, which are empty if unknown, and port.
awk_with_login() {
    local program="$1"
    shift
    awk -v peer="$had_peer" -v address="$login_address" -v port="${had_port:-22}" '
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
        function has_port(list, number,    item, i, ends, last) {
            for (i = split(list, item, ","); i > 0; i--) {
                last = split(item[i], ends, /[-:]/)
                if (ends[1] + 0 <= number + 0 && number + 0 <= ends[last] + 0) return 1
            }
            return 0
        }'"$program" "$@"
}
