# Notes what decides about our login, but is no part of a system: packet filters, routing rules, and the owners and modes of
# sshd's files. restore.sh compares the host with these notes. Every deploy pays for them, so they are raw output.
#
# input: dir - the deploy's folder
# optional: had_peer had_port login_address - our login; see load_network
# global: had_devices - the network interfaces before the switch, as paths; set by load_network

# load_network: sets the variables of describe_network, which start.sh writes before it starts the switch.
load_network() {
    had_devices=
    [ ! -e "$dir/before.devices" ] || read -r had_devices <"$dir/before.devices"
    # shellcheck source=/dev/null
    [ ! -r "$dir/network" ] || . "$dir/network"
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

# list_login_files USER: prints "UID:GID MODE PATH" for what sshd checks. The mode is hexadecimal, and includes the kind of file.
list_login_files() {
    local user="$1" account home keyword file
    set -- / /etc /var/empty /etc/ssh /etc/ssh/* "/etc/ssh/authorized_keys.d/$user"
    while IFS=: read -r account _ _ _ _ home _; do
        [ "$account" != "$user" ] || set -- "$@" "${home%/*}" "$home" "$home/.ssh" "$home/.ssh/authorized_keys"
    done </etc/passwd
    while read -r keyword file; do
        [ "$keyword" != HostKey ] || set -- "$@" "$file"
    done </etc/ssh/sshd_config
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

# list_keys: prints the size and the time of each noted key file, which show whether somebody has written to it.
list_keys() {
    local file
    set --
    while read -r _ _ file; do
        case $file in */authorized_keys | *key) set -- "$@" "$file" ;; esac
    done <"$dir/before.files"
    [ $# = 0 ] || stat -c '%s %Y %n' -- "$@"
}

# note_way_in USER SYSTEM: SYSTEM is the new one, which has the firewall's programs if it is the first to enable that.
# Call it in the background, because it changes the umask and the PATH.
note_way_in() {
    local kind
    umask 077
    PATH=$PATH:$2/sw/bin
    list_login_files "$1" >"$dir/before.files"
    list_keys >"$dir/before.keys"
    load_network
    for kind in iptables ip6tables nft routing; do list_rules $kind >"$dir/before.$kind"; done
    login_route >"$dir/before.route"
    echo /sys/class/net/* >"$dir/before.devices"
} 2>/dev/null

# note_route: takes the only one of these notes that also applies to a rollback to another system than the running one.
note_route() (
    load_network
    login_route >"$dir/before.route"
) 2>/dev/null

# rules_can_be_compared KIND: writes the present rules beside the noted ones, and succeeds if both lists are whole.
# iptables-save leaves out a table that it can't translate.
rules_can_be_compared() {
    grep -qsx complete "$dir/before.$1" && list_rules "$1" >"$dir/after.$1" &&
        ! grep -q '^# Table .* incompatible' "$dir/before.$1" "$dir/after.$1"
}
