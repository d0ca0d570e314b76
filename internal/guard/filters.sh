# Finds the packet filter rules that were added since the switch began, may block our login, and are safe to remove.
#
# uses: loginpath/facts.sh loginpath/packets.sh loginpath/picture.sh
# input: dir - the deploy's folder
# optional: had_port - our login; see load_network

# base_rules before|after KIND: prints CHAIN, KIND, RULE and UNDO for the rules of the base chains; see follow_packets. The other chains
# belong to the firewall, or to a tool such as Docker.
base_rules() { follow_packets "$dir/$1" "$dir/before" "$2" | awk 'sub(/^rule\t/, "")'; }

# new_tunnels: prints those that have come up since the switch began, and have outlived the switch back.
new_tunnels() {
    local link
    ip -o link show | awk '{ sub(/[@:].*/, "", $2) } FILENAME == ARGV[1] { had[$2]; next } !($2 in had) { print $2 }' "$dir/before.links" - |
        while read -r link; do
            if is_tunnel "$link"; then printf '%s ' "$link"; fi
        done
} 2>/dev/null

# added_blocks iptables|ip6tables|nft: prints CHAIN, RULE and UNDO for each rule to remove. A rule stays if it may replace one that
# was lost, even in another chain, if it is the kill switch of a new tunnel, or if it hides an added rule that accepts what was filtered before.
added_blocks() {
    rules_can_be_compared "$1" || return 0
    base_rules before "$1" >"$dir/earlier-rules" || return 0
    base_rules after "$1" | EARLIER=$dir/earlier-rules awk -F '\t' -v tunnels="$(new_tunnels)" -v port="$had_port" '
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
                else if ($4 == "" || guards_tunnel[$1]) continue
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
