# Finds the packet filter rules that were added since the switch began, may block our login, and are safe to remove.
#
# Each reader prints lines of CHAIN, KIND, RULE and UNDO, with tabs between them. The kinds are:
#   block    drops or rejects what may be our login
#   policy   the chain drops all that is left, which is like a last rule
#   accept   accepts what may be our login
#   serve    accepts other packets
#   other    anything else, such as a jump or a ban
#
# uses: match.sh loginpath/picture.sh
# uses: probe/network.sh
# input: dir - the deploy's folder
# optional: had_port - our login; see load_network

# read_iptables FILE: reads only built-in chains, because the others belong to the firewall or to a tool such as fail2ban.
# A login through a tunnel also needs UDP packets, whose link, port and local address we don't know.
# A rule doesn't match if it selects peers in a way that we can't evaluate, such as by a set or a country. Other unknown conditions do.
read_iptables() {
    # shellcheck disable=SC2016 # awk's variables
    awk_with_login '
        function may_match(incoming,    i, option, value, matches, far) {
            far = incoming ? "^--(src|source)-" : "^--(dst|destination)-"
            for (i = 3; i < NF; i++) {
                option = $i
                value = $(i + 1)
                if (option == (incoming ? "-s" : "-d") || option ~ (far "range$") || option ~ /^--ct(origsrc|repldst)$/) matches = in_network(peer, value)
                else if (option ~ (far "type$")) matches = value ~ /UNICAST/
                else if (option ~ far || option ~ /^--(match-set|mac-source|rcheck|update)$/) return 0
                else if (option ~ /^--[ug]id-owner$/) matches = value == 0
                else if (option ~ /^-([sd]|-(src|dst)-range)$/) matches = unsure ? in_any(own, value) : in_network(address, value)
                else if (unsure && (option ~ /^-[io]$/ || / -p udp /)) continue
                else if (option ~ /^-[io]$/) matches = sub(/\+$/, "", value) ? index(link, value) == 1 : link == value
                else if (option == "-p" && value != "ipv6-icmp") matches = value == "tcp"
                else if (option ~ (incoming ? "^--dports?$" : "^--sports?$") && port != "") matches = has_port(value)
                else if (option ~ /^--[sd]ports?$/ && port != "" && value !~ /:/) matches = 0
                else continue
                if (matches == ($(i - 1) == "!")) return 0
            }
            return 1
        }
        function in_any(list, network,    item, i) {
            for (i = split(list, item, " "); i > 0; i--) if (in_network(item[i], network)) return 1
            return 0
        }
        BEGIN { OFS = "\t"; unsure = tunnel || link == "" }
        /^\*/ { table = substr($1, 2) }
        /^:(INPUT|OUTPUT|PREROUTING|POSTROUTING) DROP/ { drops[table " " substr($1, 2)] = substr($1, 2) }
        /^-A (INPUT|OUTPUT|PREROUTING|POSTROUTING) / {
            rule = $0
            gsub(/"([^"\\]|\\.)*"/, "text")
            ours = may_match($2 == "INPUT" || $2 == "PREROUTING")
            if (/ -j (ACCEPT|RETURN)$/) kind = ours ? "accept" : "serve"
            else kind = ours && / -j (DROP|REJECT)( |$)/ ? "block" : "other"
            print table " " $2, kind, rule, "-D" substr(rule, 3)
        }
        END { for (chain in drops) print chain, "policy", "-P " drops[chain] " DROP", "-P " drops[chain] " ACCEPT" }
    ' own="$(addresses | cut -d ' ' -f 2 | tr '\n' ' ')" "$1"
}

# read_nft FILE: NixOS replaces its own tables, and VPNs and banning tools have theirs, with any name. So a rule blocks only if it
# names our port, and no source to ban or other address family. Chains in capitals are those of iptables.
read_nft() {
    # shellcheck disable=SC2016 # awk's variables
    awk_with_login '
        function spares_us(    item, i) {
            if (/@|addr [^!]|ether [sd]addr/) return 1
            if (peer != "" && (table " " $0) ~ (index(peer, ":") ? "(^| )(ip|nfproto ipv4) " : "(^| )(ip6|nfproto ipv6) ")) return 1
            if (!match($0, index($0, "dport") ? "saddr != [^ ]+" : "daddr != [^ ]+")) return 0
            for (i = split(substr($0, RSTART + 9, RLENGTH - 9), item, ","); i > 0; i--) if (in_network(peer, item[i])) return 1
            return 0
        }
        BEGIN { OFS = "\t" }
        $1 == "table" { table = $2 " " $3 }
        $1 == "chain" { name = $2 }
        $1 == "type" && $4 ~ /^(input|output|prerouting|postrouting)$/ && name !~ /^[A-Z]+$/ {
            chain = table " " name
            drops = /policy drop/
        }
        $1 == "}" && chain {
            if (drops) print chain, "other", "policy drop"
            chain = ""
        }
        chain && / # handle [0-9]+$/ {
            handle = $NF
            gsub(/^\t+| # handle [0-9]+$/, "")
            rule = $0
            sub(/ comment ".*/, "")
            gsub(/, /, ",")
            gsub(/[{] | [}]/, "")
            ours = match($0, /tcp [sd]port [-0-9,]+/) && has_port(substr($0, RSTART + 10, RLENGTH - 10)) && !spares_us()
            if (/(accept|return)$/) kind = "accept"
            else kind = ours && / (drop|reject( with .*)?)$/ ? "block" : "other"
            print chain, kind, rule, "delete rule " chain " handle " handle
        }' "$1"
}

read_filter() { if [ "$1" = nft ]; then read_nft "$dir/$2.$1"; else read_iptables "$dir/$2.$1"; fi; }

# new_tunnels: prints those that have come up since the switch began, and have outlived the switch back.
new_tunnels() {
    local device
    for device in /sys/class/net/*; do
        case " $had_devices " in *" $device "*) continue ;; esac
        if is_tunnel "${device##*/}"; then printf '%s ' "${device##*/}"; fi
    done
}

# added_blocks iptables|ip6tables|nft: prints CHAIN, RULE and UNDO for each rule to remove. A rule stays if it may replace one that
# was lost, even in another chain, if it is the kill switch of a new tunnel, or if it hides an added rule that accepts what was filtered before.
added_blocks() {
    rules_can_be_compared "$1" && may_filter_login "$1" || return 0
    read_filter "$1" before >"$dir/earlier-rules" || return 0
    read_filter "$1" after | EARLIER=$dir/earlier-rules awk -F '\t' -v tunnels="$(new_tunnels)" -v port="$had_port" '
        function direction(chain) { return chain ~ /^nat / ? "nat" : toupper(chain) ~ /OUTPUT|POSTROUTING/ ? "out" : "in" }
        BEGIN {
            while ((getline <ENVIRON["EARLIER"]) > 0) earlier[$1, $3] = lost[$1, $3] = $2
            split(tunnels, tunnel, " ")
        }
        {
            line[NR] = $0
            delete lost[$1, $3]
            for (i in tunnel) if ($3 ~ "[ \"]" tunnel[i] "[ \"]") guards_tunnel[$1] = 1
        }
        END {
            for (key in lost) {
                split(key, part, SUBSEP)
                lost_rule[part[1]] = 1
                if (lost[key] !~ /accept|serve/) lost_filter[part[1]] = lost_filter[direction(part[1])] = 1
            }
            for (i = NR; i > 0; i--) {
                $0 = line[i]
                hides = opens[$1, "accept"] || (opens[$1, "serve"] && !index($3, " --dport " port " "))
                if (($1, $3) in earlier) filters_later[$1] += $2 !~ /accept|serve/
                else if ($2 ~ /accept|serve/) opens[$1, $2] = filters_later[$1]
                else if (guards_tunnel[$1]) continue
                else if (lost_filter[direction($1)] && !index($3, "dport " port " ")) continue
                else if ($2 == "policy" && !lost_rule[$1]) print $1 FS $3 FS $4
                else if ($2 == "block" && !lost_filter[$1] && !hides) print $1 FS $3 FS $4
            }
        }'
}

# change_filter KIND CHAIN UNDO: iptables-restore understands the quotes of iptables-save, so no shell has to read a rule.
change_filter() {
    case $1 in
    nft) timeout 30 nft "$3" ;;
    *) printf '%s\n' "*${2% *}" "$3" COMMIT | timeout 30 "$1-restore" --wait --noflush ;;
    esac
}
