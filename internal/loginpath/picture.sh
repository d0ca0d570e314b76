# Takes a picture of the path of our login. Every deploy pays for one, so its files are raw output, which facts.sh and the readers of
# rules interpret only when the guard has a question. A picture is named by the path that these files share:
#   .link                       the kind of our link and its name; see find_link_kind
#   .route  .defaults           our route, and for a login that isn't direct, the default routes
#   .links                      all network interfaces, with their state
#   .iptables .ip6tables .nft   the packet filters; see list_rules
#   .routing                    the routing rules
#   .files  .keys               the owners and modes of what sshd checks, and the sizes and times of its key files
#   .contents                   the lines of sshd's settings and of our authorized keys
#   .account  .nologin          our line in /etc/passwd, and the files that forbid logins
#   .units                      the running units, each with its invocation
#   .carriers                   what read_carriers prints, and the lines "own ADDRESS" and "near ADDRESS" of list_addresses
#   .peers                      for WireGuard, its key, its port and the peer that leads to us, unless wg is missing
#   .fault                      what host_fault prints; only note_fault adds it
#
# uses: match.sh probe/carriers.sh probe/health.sh probe/network.sh
# input: dir - the deploy's folder
# optional: had_peer had_port login_address - our login; see load_network
# global: sshd_includes sshd_host_keys - set by find_sshd_files

# take_picture PICTURE USER [EARLIER]: with an earlier picture, it describes the link of that one, even if our route has left it.
take_picture() {
    local kind link tool
    picture_route "$1" "${3:-}"
    read -r kind link <"$1.link"
    ip -o link show >"$1.links"
    for tool in iptables ip6tables nft routing; do list_rules $tool >"$1.$tool"; done
    list_login_files "$2" >"$1.files"
    list_keys "$1" >"$1.keys"
    find_account "$2" >"$1.account"
    list_contents "$1" "$2" >"$1.contents"
    list_nologin >"$1.nologin"
    list_invocations >"$1.units"
    if [ "$kind" = wireguard ] && command -v wg >/dev/null; then list_peers "$link"; fi >"$1.peers"
    if [ "$kind" != direct ]; then
        read_carriers "$kind" "$link" "$had_peer" "${had_port:-22}" "$(sed -n 's/^peer //p' "$1.peers")"
        list_addresses
    fi >"$1.carriers"
} 2>/dev/null

# note_fault PICTURE: adds the host's own diagnosis. That takes a dozen processes, and a host that we have just logged in to for a
# switch has no fault.
note_fault() { host_fault >"$1.fault" 2>/dev/null; }

# note_way_in USER SYSTEM: takes the picture "before" for a switch to SYSTEM, which has the firewall's programs if it is the first to
# enable that. Call it in the background, because it changes the umask and the PATH.
note_way_in() {
    umask 077
    PATH=$PATH:$2/sw/bin
    load_network
    take_picture "$dir/before" "$1"
}

# note_route: takes the only part of that picture which also applies to a rollback to another system than the running one.
note_route() (
    load_network
    picture_route "$dir/before" ''
) 2>/dev/null

# load_network: sets the variables of describe_network, which the guard's start has written.
load_network() {
    # shellcheck source=/dev/null
    [ ! -r "$dir/network" ] || . "$dir/network"
}

# picture_route PICTURE EARLIER
picture_route() {
    local kind=direct link='' route=''
    login_route >"$1.route"
    read -r route <"$1.route"
    if [ -n "$2" ]; then
        read -r kind link <"$2.link"
    elif [ -n "$route" ]; then
        link=${route##*dev }
        find_link_kind "$link"
        kind=$link_kind
    fi
    printf '%s %s\n' "$kind" "$link" >"$1.link"
    if [ "$kind" != direct ]; then ip -4 route show default; ip -6 route show default; fi >"$1.defaults"
}

# login_route: prints the gateway and the link for our login's packets, or nothing if the kernel would drop them.
login_route() {
    local route
    { route=$(ip -o route get "$had_peer" from "$login_address" ipproto tcp sport "${had_port:-22}"); } 2>/dev/null || return 0
    # shellcheck disable=SC2086 # its words
    set -- $route
    while [ $# -gt 1 ]; do
        case $1 in via) printf 'via %s ' "$2" ;; dev) printf 'dev %s\n' "$2" ;; esac
        shift
    done
}

# list_rules iptables|ip6tables|nft|routing: its last line is "complete", unless the host lacks that kind or can't tell.
list_rules() {
    case $1 in
    routing) [ -n "$had_peer" ] && ip_rule show ;;
    nft) command -v nft >/dev/null && timeout 5 nft --handle --stateless --terse list ruleset ;;
    *) command -v "$1-save" >/dev/null && timeout 5 "$1-save" ;;
    esac 2>/dev/null && echo complete
}

ip_rule() { case $had_peer in *:*) ip -6 rule "$@" ;; *) ip -4 rule "$@" ;; esac; }

# has_whole_rules PICTURE KIND: iptables-save leaves out a table that it can't translate.
has_whole_rules() { grep -qsx complete "$1.$2" && ! grep -q '^# Table .* incompatible' "$1.$2"; }

# rules_can_be_compared KIND: renews these rules in the picture "after", and succeeds if they are whole in that and in "before".
rules_can_be_compared() { has_whole_rules "$dir/before" "$1" && list_rules "$1" >"$dir/after.$1" && has_whole_rules "$dir/after" "$1"; }

list_invocations() { find /run/systemd/units -name 'invocation:*' -printf '%f\t%l\n' | cut -d : -f 2-; }

# list_addresses: prints our own addresses, and those of our neighbours. A VPN's UDP socket doesn't show its peer, which may be one.
list_addresses() {
    addresses | awk '{ print "own", $2 }'
    ip neighbour show | awk '/ lladdr / { print "near", $1 }'
}

# list_peers LINK: leaves out the endpoints, because they roam.
list_peers() {
    printf 'key %s\nport %s\n' "$(wg show "$1" public-key)" "$(wg show "$1" listen-port)"
    # shellcheck disable=SC2016 # awk's variables
    wg show "$1" allowed-ips | awk_with_login '{ for (i = 2; i <= NF; i++) if (in_network(peer, $i)) { print "peer", $1; next } }'
}

list_nologin() {
    local file
    for file in /run/nologin /etc/nologin; do [ ! -e $file ] || echo $file; done
}

# find_account USER
find_account() {
    local line
    while read -r line; do
        case $line in "$1":*) printf '%s\n' "$line" ;; esac
    done </etc/passwd
}

# find_sshd_files: sets $sshd_includes and $sshd_host_keys to the files that sshd's settings name, as patterns that sshd expands too.
find_sshd_files() {
    local keyword patterns pattern files
    sshd_includes='' sshd_host_keys=''
    while read -r keyword patterns; do
        case $keyword in Include | HostKey) files='' ;; *) continue ;; esac
        for pattern in $patterns; do
            case $pattern in /*) files="$files $pattern" ;; *) files="$files /etc/ssh/$pattern" ;; esac
        done
        if [ "$keyword" = Include ]; then sshd_includes=$sshd_includes$files; else sshd_host_keys=$sshd_host_keys$files; fi
    done </etc/ssh/sshd_config
}

# list_contents PICTURE USER: prints "FILE:LINE" for each line that is no comment.
list_contents() {
    local home=''
    IFS=: read -r _ _ _ _ _ home _ <"$1.account"
    find_sshd_files
    # shellcheck disable=SC2086 # a list of patterns
    timeout 5 grep -aHs -D skip -m 10000 '^[[:space:]]*[^#[:space:]]' /etc/ssh/sshd_config $sshd_includes "/etc/ssh/authorized_keys.d/$2" "$home/.ssh/authorized_keys"
}

# describe_sshd: prints something that changes with each file that sshd reads when it starts.
# shellcheck disable=SC2086 # lists of patterns
describe_sshd() {
    find_sshd_files
    set -- /etc/ssh/sshd_config /etc/ssh/*_key $sshd_includes $sshd_host_keys
    stat -L -c '%u:%g %f %n' -- "$@"
    timeout 5 sha256sum -- "$@"
} 2>/dev/null

# list_login_files USER: prints "UID:GID MODE PATH" for what sshd checks. The mode is hexadecimal, and includes the kind of file.
list_login_files() {
    local user="$1" account home
    find_sshd_files
    # shellcheck disable=SC2086 # a list of patterns
    set -- / /etc /var/empty /etc/ssh /etc/ssh/* "/etc/ssh/authorized_keys.d/$user" $sshd_host_keys
    while IFS=: read -r account _ _ _ _ home _; do
        [ "$account" != "$user" ] || set -- "$@" "${home%/*}" "$home" "$home/.ssh" "$home/.ssh/authorized_keys"
    done </etc/passwd
    timeout 5 realpath -qe -- "$@" | stat_with_folders # the readlink of uutils stops at a missing file
}

# stat_with_folders: reads real paths. sshd also checks the folders above the real place of a file; see safe_path in its misc.c.
stat_with_folders() {
    local file
    set --
    while IFS= read -r file; do
        while :; do
            case $file in /*) ;; *) break ;; esac
            case " $* " in *" $file "*) break ;; esac
            set -- "$@" "$file"
            file=${file%/*}
        done
    done
    exec stat -c '%u:%g %f %n' -- "$@"
}

# list_keys PICTURE: prints the size and the time of each of its key files, which show whether somebody has written to it.
list_keys() {
    local file picture="$1"
    set --
    while read -r _ _ file; do
        case $file in */authorized_keys | *key) set -- "$@" "$file" ;; esac
    done <"$picture.files"
    [ $# = 0 ] || stat -c '%s %Y %n' -- "$@"
}
