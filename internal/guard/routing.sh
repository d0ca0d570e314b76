# Finds the routing rules that were added since the switch began, and divert our login.
#
# uses: loginpath/facts.sh loginpath/match.sh loginpath/picture.sh
# input: dir - the deploy's folder
# optional: had_peer - our login; see load_network

# added_routing_rules: prints "ACTION PRIORITY RULE" for those that match our login; the action is "drop" or a table. Rules with other
# conditions, such as the marks of VPNs, are left out. So is one whose deletion would hit an earlier rule of the same priority.
added_routing_rules() {
    rules_can_be_compared routing || return 0
    # shellcheck disable=SC2016 # awk's variables
    awk_with_login '
        {
            priority = substr($1, 1, length($1) - 1)
            $1 = ""
            $0 = substr($0, 2)
        }
        NR == FNR { earlier[$0] = 1; next }
        {
            action = ""
            matches = understood = 1
            for (i = 1 + ($1 == "not"); i <= NF; i++) {
                if ($i ~ /^(blackhole|unreachable|prohibit)$/) { action = "drop"; continue }
                word = $(i++)
                if (word == "lookup") action = $i
                else if (word == "from") matches *= $i == "all" || in_network(address, $i)
                else if (word == "to") matches *= in_network(peer, $i)
                else if (word == "iif") matches *= $i == "lo"
                else if (word == "ipproto") matches *= $i == "tcp" || $i == "ipproto-6"
                else if (word == "sport") matches *= has_port($i, port)
                else if (word != "proto") understood = 0
            }
            is_ours = action != "" && understood && matches != ($1 == "not")
            if (is_ours && !($0 in earlier) && !kept[priority, action]) print action, priority, $0
            else kept[priority, action] = 1
        }' "$dir/before.routing" "$dir/after.routing"
}

# sends_login_to ACTION ROUTE: whether a rule with this action explains what login_route has printed. A table with a tunnel is a VPN's.
sends_login_to() {
    local family=-4 link
    if [ "$1" = drop ]; then
        [ -z "$2" ]
        return
    fi
    case $had_peer in *:*) family=-6 ;; esac
    for link in $(ip -o $family route show table "$1" | sed -n 's/.* dev \([^ ]*\).*/\1/p' | sort -u); do
        if is_tunnel "$link"; then return 1; fi
    done
    ip -o $family route show table "$1" match "$had_peer" | grep -qE "${2:-^(blackhole|unreachable|prohibit)} "
} 2>/dev/null

# diverting_rule: prints "PRIORITY RULE" for the first added rule that takes our login off its earlier route. Fails if there is none.
diverting_rule() {
    local route action rule
    route=$(login_route)
    [ -s "$dir/before.route" ] && [ "$route" != "$(cat "$dir/before.route")" ] || return 1
    added_routing_rules | while read -r action rule; do
        if sends_login_to "$action" "$route"; then printf '%s\n' "$rule"; fi
    done | sed -n 1p | grep .
}
