# Reads a picture of picture.sh as facts that can be compared. Each line has an effect, a subject and a detail, with tabs between them:
#   has      our login may need this
#   bad      this may block our login
#   gate     a rule that may accept our packets. It matters as long as something of the same subject is bad.
#   note     this belongs to our path, but a change alone doesn't show harm
#   unread   the subject could not be read, or its state is not the host's doing
# A subject begins with its kind, and may go on with a name; subject_in_words lists the kinds.
#
# uses: packets.sh probe/carriers.sh
# optional: had_peer had_uplinks login_address - our login; see load_network

# list_facts PICTURE EARLIER: the earlier picture says which path our login has taken.
list_facts() {
    local kind link tool
    read -r kind link <"$2.link"
    facts_of_files "$1"
    for tool in iptables ip6tables nft; do facts_of_rules "$1" "$2" $tool; done
    facts_of_route "$1" "$2" "$kind"
    [ "$kind" != wireguard ] || facts_of_peers "$1" "$link"
    as_facts note routing <"$1.routing"
    list_carriers "$2" | cut -f 1 | units_named "$1.units" | as_facts note carriers
}

# subject_in_words KIND NAME
subject_in_words() {
    case $1 in
    file) printf '%s\n' "$2" ;;
    mode) printf 'the owner or mode of %s\n' "$2" ;;
    account) echo 'the account of the login user' ;;
    rules) printf 'the %s rules\n' "${2%% *}" ;;
    route) echo 'the route to the deployer' ;;
    default-route) echo 'the default route' ;;
    peers) printf 'the keys or peers of %s\n' "$2" ;;
    fault) echo 'the network or sshd' ;;
    esac
}

# as_facts EFFECT SUBJECT: makes a fact of each line of its input.
as_facts() { SUBJECT=$2 awk -v effect="$1" 'NF { gsub(/\t/, " "); print effect "\t" ENVIRON["SUBJECT"] "\t" $0 }'; }

# facts_of_files PICTURE: each line of a file is a fact of its own, so a key that is only added takes nothing away.
facts_of_files() {
    awk '{ print ($3 ~ /^\/nix\/store/ ? "note" : "has") "\tmode " $3 "\t" $1 " " $2 }' "$1.files"
    awk '{ gsub(/\t/, " "); sub(/:/, "\t"); print "has\tfile " $0 }' "$1.contents"
    awk '{ print "bad\tfile " $0 "\texists" }' "$1.nologin"
    as_facts has account <"$1.account"
    as_facts note keys <"$1.keys"
}

# facts_of_rules PICTURE EARLIER TOOL: the deployer's session and the guard differ in their PATH, so only one of them may have a tool.
facts_of_rules() {
    if ! grep -qx complete "$1.$3"; then
        printf 'unread\trules %s\n' "$3"
        return 0
    fi
    follow_packets "$@" | awk -F '\t' -v tool="$3" '$1 == "path" { print ($3 == "block" ? "bad" : $3 == "pass" ? "note" : $3) FS "rules " tool " " $2 FS $4 }'
}

# facts_of_route PICTURE EARLIER KIND: a lost cable and a silent gateway are not the host's doing. Nor is a route that leaves a mesh VPN,
# which withdraws it when the deployer goes offline. The packets of any tunnel also need the default route.
facts_of_route() {
    local earlier='' fault='' route=''
    if has_lost_cable "$2" <"$1.links"; then
        printf 'unread\t%s\n' route default-route fault
        return 0
    fi
    read -r route <"$1.route"
    read -r earlier <"$2.route"
    case $3 in
    direct | local | wireguard) as_facts has route ;;
    *) if [ "$route" != "$earlier" ] && is_tunnel "${route##*dev }"; then as_facts bad route; else as_facts note route; fi ;;
    esac <"$1.route"
    working_defaults "$1" | as_facts has default-route
    [ ! -s "$1.fault" ] || read -r fault <"$1.fault"
    case $fault in '' | silent-gateway | no-route) ;; *) printf 'bad\tfault\t%s\n' "$fault" ;; esac
}

# facts_of_peers PICTURE LINK
facts_of_peers() { if [ -s "$1.peers" ]; then as_facts has "peers $2" <"$1.peers"; else printf 'unread\tpeers %s\n' "$2"; fi; }

working_defaults() { awk '!/linkdown/ { sub(/ (proto|metric|src|expires|pref) .*/, ""); print }' "$1.defaults"; }

# cables_of PICTURE: prints the links over which our login's packets leave the host. Without a better answer, those are all uplinks.
cables_of() {
    local kind='' link='' uplink
    [ ! -s "$1.link" ] || read -r kind link <"$1.link"
    case $kind in
    direct) printf '%s\n' "$link" ;;
    ?*) working_defaults "$1" | sed -n 's/.* dev \([^ ]*\).*/\1/p' ;;
    esac | grep . && return 0
    for uplink in ${had_uplinks:-}; do
        [ "${uplink%%:*}" = "$link" ] || printf '%s\n' "${uplink%%:*}"
    done
}

# has_lost_cable PICTURE: reads the output of "ip -o link", and succeeds if one of those links has no signal.
has_lost_cable() {
    CABLES=" $(cables_of "$1" | tr '\n' ' ')" awk '
        { sub(/[@:].*/, "", $2) }
        /NO-CARRIER/ && index(ENVIRON["CABLES"], " " $2 " ") { is_lost = 1 }
        END { exit !is_lost }'
}

# is_tunnel LINK: whether it can't reach other machines by itself.
is_tunnel() { [ -n "$1" ] && find_link_kind "$1" && case $link_kind in direct | local) false ;; esac; }

# is_local_login: whether it comes from this host, as through a reverse tunnel. The end of such a tunnel closes the connection.
is_local_login() { case ${had_peer:-none} in 127.* | ::1 | "$login_address") ;; *) false ;; esac; }

# list_carriers PICTURE [services]: prints the running units that carry our login, each with its invocation. If a container carries
# it, we can't tell which one, so all of them count, unless only the services are asked for.
list_carriers() {
    awk -v only="${2:-}" '
        FILENAME == ARGV[1] {
            if ($0 == "carrier *") patterns = patterns (only ? "" : " docker* libpod-* podman-* container@*")
            else if ($1 == "carrier" || $1 == "manager") patterns = patterns " " $2
            next
        }
        {
            for (i = split(patterns, pattern, " "); i > 0; i--) {
                is_prefix = sub(/\*$/, "", pattern[i])
                if (is_prefix ? index($1, pattern[i]) == 1 : $1 == pattern[i]) { print; next }
            }
        }' "$1.carriers" "$1.units"
}

# units_named FILE: reads names of units, and prints the lines of the file that begin with one.
units_named() { awk 'FILENAME == ARGV[1] { line[$1] = $0; next } $1 in line { print line[$1] }' "$1" -; }
