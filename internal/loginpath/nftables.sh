# Reads the output of "nft list ruleset", and prints its rules in the form that packets.sh describes.
#
# uses: match.sh

# read_nftables FILE FAMILIES: leaves out the base chains of iptables in the families whose rules iptables has shown itself. NixOS replaces
# its own tables, and VPNs and banning tools have theirs, with any name. So only a rule that names our port gets a command that removes it.
read_nftables() {
    awk_with_login '
        function learn(field, words,    word, i) { for (i = split(words, word, " "); i > 0; i--) field_of[word[i]] = field }

        # translate: prints the rule that $0 has in plain words.
        function translate(rule, undo,    i, conditions, field, not, verdict) {
            conditions = family == "inet" || family == "netdev" || family == "bridge" ? "" : "family=" family
            for (i = 1; i <= NF && $i !~ /^(accept|drop|reject|return|jump|goto)$/; i++) {
                if ($i ~ /^(meta|ct|th|counter)$/) continue
                if ($i ~ /^ip6?$/) conditions = conditions " family=" $i
                else if ($i ~ /^(tcp|udp|icmp|icmpv6|igmp|sctp|esp|ah)$/) conditions = conditions " protocol=" $i
                else if (!($i in field_of) || $(i - 1) == "fib") conditions = conditions " unknown=" $i
                else {
                    field = $(i - 1) == "ether" ? "some-peers" : field_of[$i]
                    not = $(++i) == "!=" ? "!" : ""
                    if (not) i++
                    if ($i ~ /^@|~/) field = field ~ /^(src|dst)$/ || /addr~/ ? "some-peers" : "unknown"
                    conditions = conditions " " not field "=" $i
                }
            }
            verdict = $i == "reject" ? "drop" : $i
            print chain, direction, rule, undo, verdict, table " " $(i + 1), conditions
        }

        # translate_map: prints a rule for each entry of a verdict map.
        function translate_map(rule,    part, entry, entries, i) {
            split($0, part, " vmap ")
            entries = split(part[2], entry, ",")
            for (i = 1; i <= entries; i++) {
                $0 = part[1] " " entry[i]
                sub(/ : /, " ")
                translate(rule, "")
            }
        }

        BEGIN {
            OFS = "\t"
            learn("src", "saddr"); learn("dst", "daddr"); learn("sport", "sport"); learn("dport", "dport")
            learn("in", "iif iifname"); learn("out", "oif oifname"); learn("protocol", "l4proto protocol nexthdr")
            learn("family", "nfproto"); learn("state", "state"); learn("user", "skuid skgid")
        }
        $1 == "table" { family = $2; table = $2 " " $3; next }
        $1 == "chain" { name = $2; chain = table " " name; direction = ""; next }
        $1 == "}" { chain = "" }
        chain == "" { next }
        { is_of_iptables = index(shown, " " family " ") && table ~ / (filter|raw|mangle|nat|security)$/ && name ~ /^[A-Z]+$/ }
        $1 == "type" && !is_of_iptables {
            direction = $4 ~ /^(input|prerouting|ingress)$/ ? "in" : $4 ~ /^(output|postrouting|egress)$/ ? "out" : ""
            if (/policy drop/) print chain, direction, "policy drop", "", "policy", "", (family ~ /^(ip6?|arp)$/ ? "family=" family : "")
        }
        / # handle [0-9]+$/ {
            handle = $NF
            gsub(/^[ \t]+| # handle [0-9]+$/, "")
            rule = $0
            sub(/ comment ".*/, "")
            $0 = " " $0 " "
            sub(/ log( (prefix "[^"]*"|level [a-z]+|flags [a-z]+|group [0-9]+))* /, " ")
            sub(/ +$/, "")
            gsub(/"|[{] | [}]/, "")
            gsub(/, /, ",")
            gsub(/ [.] /, "~")
            names_our_port = match($0, /tcp [sd]port [-0-9,]+/) && has_port(substr($0, RSTART + 10, RLENGTH - 10), port)
            if (/ vmap /) translate_map(rule)
            else translate(rule, names_our_port ? "delete rule " chain " handle " handle : "")
        }' shown=" $2 " "$1"
}
