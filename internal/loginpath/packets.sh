# Follows the packets of our login through a packet filter: those of the SSH connection, and those of a tunnel that carries it.
#
# iptables.sh and nftables.sh translate the rules. Each line has these fields, with tabs between them:
#   CHAIN        with its table
#   DIRECTION    "in" or "out" if the kernel calls this chain for the host's own packets, which makes it a base chain
#   RULE UNDO    the rule's text, and the command that removes it, if we may
#   VERDICT      accept, drop, return, jump, goto, or policy for a chain that drops all that is left
#   TARGET       the chain of a jump or goto
#   CONDITIONS   words such as "dport=22,80" or "!src=10.0.0.0/8"; see fit below
#
# uses: iptables.sh match.sh nftables.sh picture.sh
# optional: had_uplinks - the network of our login; see load_network

# match_packet has functions for awk that compare conditions with the current packet. Their result is 1 for yes, 0 for no, and 0.5
# for maybe. The packet belongs to the flow f, is_incoming or not, and has a state. Flow 1 is the SSH connection.
# shellcheck disable=SC2016 # awk's variables
match_packet='
function in_list(word, list) { return index("," tolower(list) ",", "," word ",") > 0 }
function in_networks(ip, networks,    network, i) {
    for (i = split(networks, network, ","); i > 0; i--) if (in_network(ip, network[i])) return 1
    return 0
}
function any_in_networks(ips, networks,    ip, i) {
    for (i = split(ips, ip, " "); i > 0; i--) if (in_networks(ip[i], networks)) return 1
    return 0
}

# A rule for some peers, such as those of a set or a country, is taken for a ban of others if it drops. If it accepts, it may mean us.
function some_peers(r, is_negated,    leads_to_accept) {
    leads_to_accept = (target[r], "accept") in has_verdict && !((target[r], "drop") in has_verdict)
    return is_negated || leads_to_accept || verdict[r] ~ /accept|return/ ? 0.5 : 0
}

function fit_far_address(r, networks, is_negated) {
    if (far_address[f] != "-") return in_networks(far_address[f], networks)
    return networks ~ /\/0$/ || any_in_networks(neighbours, networks) ? 0.5 : some_peers(r, is_negated)
}
function fit_own_address(networks) { return own_address[f] != "-" ? in_networks(own_address[f], networks) : any_in_networks(own_addresses, networks) / 2 }
function fit_port(number, list) { return number == "-" ? 0.5 : number == "any" ? (list ~ /[-:]/) / 2 : has_port(list, number) }
function fit_link(patterns,    pattern, link, count, matches, i, j) {
    count = split(links[f], link, " ")
    for (j = split(patterns, pattern, ","); j > 0; j--) {
        if (sub(/[+*]$/, "", pattern[j])) for (i = 1; i <= count; i++) matches += index(link[i], pattern[j]) == 1
        else for (i = 1; i <= count; i++) matches += link[i] == pattern[j]
    }
    return count == 0 ? (patterns != "lo") / 2 : matches >= count ? 1 : (matches > 0) / 2
}
function fit_family(name) {
    if (name !~ /^(ip|ipv)?[46]$|^ip$/) return 0
    return far_address[f] == "-" || (name ~ /6/) == (far_address[f] ~ /:/)
}

function fit_condition(r, field, value, is_negated,    is_far) {
    is_far = (field ~ /^s/) == is_incoming
    if (field == "family") return fit_family(value)
    if (field == "src" || field == "dst") return is_far ? fit_far_address(r, value, is_negated) : fit_own_address(value)
    if (field == "peer") return fit_far_address(r, value, is_negated)
    if (field == "some-peers") return some_peers(r, is_negated)
    if (field == "sport" || field == "dport") return fit_port(is_far ? far_port[f] : own_port[f], value)
    if (field == "srctype" || field == "dsttype") return in_list(is_far && links[f] != "lo" ? "unicast" : "local", value)
    if (field == "in" || field == "out") return (field == "in") == is_incoming ? fit_link(value) : 0
    if (field == "state") return in_list(state, value)
    if (field == "user") return f == 1 ? value ~ /^(0|root)$/ : 0.5
    # IPv6 needs ICMP to find its neighbours.
    if (field == "protocol") return value ~ /^(ipv6-icmp|icmpv6)$/ ? fit_family(6) / 2 : in_list(protocol[f], value)
    return 0.5
}

# fit: compares all conditions of the rule r, and leaves those that it could not decide in doubts.
function fit(r,    condition, count, i, is_negated, equals, result) {
    doubts = ""
    count = split(conditions[r], condition, " ")
    for (i = 1; i <= count; i++) {
        is_negated = condition[i] ~ /^!/
        equals = index(condition[i], "=")
        result = fit_condition(r, substr(condition[i], 1 + is_negated, equals - 1 - is_negated), substr(condition[i], equals + 1), is_negated)
        if (is_negated) result = 1 - result
        if (result == 0) return 0
        if (result < 1) doubts = doubts " " condition[i]
    }
    return doubts == "" ? 1 : 0.5
}'

# walk_chains is the rest of that program. It reads the carriers of a picture, and then the rules.
# shellcheck disable=SC2016 # awk's variables
walk_chains='
function add_flow(its_protocol, its_opener, its_address, its_port, other_address, other_port, its_links) {
    if (flows >= 50) return # a proxy may have thousands of clients
    protocol[++flows] = its_protocol; opener[flows] = its_opener; links[flows] = its_links
    own_address[flows] = its_address == "" ? "-" : its_address; own_port[flows] = its_port
    far_address[flows] = other_address == "" ? "-" : other_address; far_port[flows] = other_port
}

function meets(effect, text) { if (!has_ended) print "path", base " " f "-" direction[base] "-" state, effect, text }

# walk: returns 1 if the chain accepts the packet for certain. earlier_doubts are those of the jumps that have led here. It goes on
# after a rule that drops, because a second such rule takes over once the guard has removed the first.
function walk(chain, earlier_doubts, depth,    i, r, is_sure, all_doubts) {
    for (i = 1; i <= size[chain] && depth < 16; i++) {
        r = member[chain, i]
        if (target[r] ~ banning_tools || !fit(r)) continue
        is_sure = doubts == ""
        all_doubts = earlier_doubts doubts
        is_reached[r] = 1
        if (depth == 0) { entry = r; may_escape = 0 }
        meets(verdict[r] == "drop" ? "block" : "pass", chain ": " text[r])
        if (verdict[r] == "drop") {
            if (depth == 0 || f == 1 && !may_escape) blocks[entry] = 1
            if (all_doubts == "") has_ended = 1
        } else if (verdict[r] == "accept" || verdict[r] == "return") {
            may_escape = 1
            if (all_doubts != "") meets("gate", all_doubts)
            if (is_sure) return verdict[r] == "accept"
        } else if (walk(target[r], all_doubts, depth + 1) && is_sure) {
            return 1
        } else if (verdict[r] == "goto" && is_sure) {
            return 0
        }
    }
    return 0
}

function follow(its_state) {
    state = its_state
    has_ended = 0
    if (walk(base, "", 0) || !(base in policy) || !fit(policy[base])) return
    blocks[policy[base]] = 1
    meets("block", base ": " text[policy[base]])
}

function kind_of(r) {
    if (r in blocks) return verdict[r] == "policy" ? "policy" : "block"
    return verdict[r] !~ /accept|return/ ? "other" : r in is_reached ? "accept" : "serve"
}

BEGIN {
    OFS = "\t"
    banning_tools = "f2b|fail2ban|sshguard|crowdsec"
    uplinks = ENVIRON["UPLINKS"] " "
    gsub(/:[^ ]*/, "", uplinks)
    if (login_link != "" && (i = index(" " uplinks, " " login_link " "))) uplinks = substr(uplinks, 1, i - 1) substr(uplinks, i + length(login_link))
    add_flow("tcp", "in", address, port, peer, "any", login_link)
    if (kind == "local") add_flow("tcp", "out", peer, "any", address, port, "lo")
    inner_flows = flows
    while ((getline <ENVIRON["CARRIERS"]) > 0) {
        if ($1 == "flow") add_flow($2, $3, "-", $4, $5, $6, uplinks)
        if ($1 == "own") own_addresses = own_addresses " " $2
        if ($1 == "near") neighbours = neighbours " " $2
    }
    # If no socket shows the packets of our tunnel, they may have any port.
    if (kind != "direct" && flows == inner_flows) {
        add_flow("udp", "both", "-", "-", "-", "-", uplinks)
        if (kind != "wireguard") add_flow("tcp", "both", "-", "-", "-", "-", uplinks)
    }
    FS = "\t"
}
{
    chain_of[NR] = $1; text[NR] = $3; verdict[NR] = $5; target[NR] = $5 ~ /jump|goto/ ? $6 : ""; conditions[NR] = $7
    undo[NR] = $7 ~ /some-peers/ ? "" : $4
    has_verdict[$1, $5]
    if ($2 != "") direction[$1] = $2
    if ($5 == "policy") policy[$1] = NR
    else member[$1, ++size[$1]] = NR
}
END {
    for (base in direction) for (f = 1; f <= flows && base !~ banning_tools; f++) {
        is_incoming = direction[base] == "in"
        follow("established")
        if (opener[f] == "both" || opener[f] == direction[base]) follow("new")
    }
    for (r = 1; r <= NR; r++) if (chain_of[r] in direction && verdict[r] != "policy") print "rule", chain_of[r], kind_of(r), text[r], undo[r]
    for (base in policy) if (base in direction) print "rule", base, kind_of(policy[base]), text[policy[base]], undo[policy[base]]
}'

# follow_packets PICTURE EARLIER iptables|ip6tables|nft: sends the packets that our login used in the earlier picture through these
# rules of the other one. The chains of tools that ban addresses don't count. It prints two kinds of lines, with tabs between the fields:
#   path PACKET EFFECT TEXT      a rule that a packet meets. Its effect is "block" if it may drop the packet, and otherwise "pass". One
#                                that may accept it also gets a line "gate", with the conditions that we can't decide.
#   rule CHAIN KIND RULE UNDO    each rule of a base chain, in order. Its kind is one of these:
#     block    it may drop one of our packets, or jumps to a chain that drops the SSH connection
#     policy   the same, for the chain's policy
#     accept   it may accept one of our packets
#     serve    it accepts other packets
#     other    anything else, such as a ban or a harmless jump
follow_packets() {
    local families='' kind=direct link=''
    [ ! -s "$2.link" ] || read -r kind link <"$2.link"
    case $3 in
    nft)
        ! has_whole_rules "$1" iptables || families=ip
        ! has_whole_rules "$1" ip6tables || families="$families ip6"
        read_nftables "$1.nft" "$families"
        ;;
    iptables) read_iptables "$1.$3" 4 ;;
    ip6tables) read_iptables "$1.$3" 6 ;;
    esac | (
        export CARRIERS="$2.carriers" UPLINKS="${had_uplinks:-}"
        awk_with_login "BEGIN { kind = ARGV[1]; login_link = ARGV[2]; ARGC = 1 } $match_packet $walk_chains" "$kind" "$link"
    )
}
