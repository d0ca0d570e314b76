# Functions with which a host tells from its own state that nobody can reach it. They compare that with the state before the
# trial boot, so that a host is never blamed for lacking what it has never had, and they send no packets.

# default_route FAMILY: prints a default route over a link that is up.
default_route() { ip "-$1" route show default 2>/dev/null | grep -v linkdown | grep .; }

# addresses: prints each global address as "LINK ADDRESS".
addresses() { ip -o address show up scope global 2>/dev/null | awk '{ sub(/\/.*/, "", $4); print $2, $4 }'; }

runs_sshd() { timeout 30 systemctl -q is-active sshd.service sshd.socket ssh.service ssh.socket; }

# login_address: prints the address on which this login has arrived. sudo removes the variable, so it looks at our ancestors.
login_address() {
    connection=${SSH_CONNECTION:-} ancestor=$$
    while [ -z "$connection" ] && [ "${ancestor:-0}" -gt 1 ]; do
        connection=$(tr '\0' '\n' 2>/dev/null <"${root:-}/proc/$ancestor/environ" | sed -n 's/^SSH_CONNECTION=//p')
        ancestor=$(sed -n 's/^PPid:[^0-9]*//p' "${root:-}/proc/$ancestor/status" 2>/dev/null)
    done
    printf '%s\n' "$connection" | awk '{ print $3 }'
}

# describe_network: prints the assignments of the variables that evidence_of_failure compares with.
describe_network() {
    had_route='' had_sshd=''
    ! default_route 6 >/dev/null || had_route=6
    ! default_route 4 >/dev/null || had_route=4
    ! runs_sshd || had_sshd=1
    ours=$(addresses | ADDRESS=$(login_address) awk '$2 == ENVIRON["ADDRESS"] { print; exit }')
    [ -n "$ours$had_route" ] || ours=$(addresses | head -n 1)
    ours=$(printf '%s' "$ours" | tr -cd 'A-Za-z0-9_.: -')
    had_link=${ours% *} had_address=${ours#* }
    printf "had_route='%s' had_sshd='%s' had_link='%s' had_address='%s'\n" "$had_route" "$had_sshd" "$had_link" "$had_address"
}

# gateway_is_silent: whether the gateway of the default route has not answered ARP or neighbour discovery.
gateway_is_silent() {
    gateway=$(default_route "$had_route" | sed -n '1s/.* via \([^ ]*\) dev \([^ ]*\).*/\1 dev \2/p')
    # shellcheck disable=SC2086 # three words
    [ -n "$gateway" ] && ip neighbour show to $gateway 2>/dev/null | grep -Eq 'FAILED|INCOMPLETE'
}

# has_our_address: whether the host has the address of our login, or any address on its link, as after a new DHCP lease.
has_our_address() {
    addresses | LINK=$had_link ADDRESS=$had_address awk '$1 == ENVIRON["LINK"] || $2 == ENVIRON["ADDRESS"] { found = 1 } END { exit !found }'
}

# evidence_of_failure: prints why the host can't be reached, or nothing. A missing login is no such evidence.
evidence_of_failure() {
    has_ip=$(command -v ip)
    if timeout 30 systemctl -q is-active emergency.target rescue.target; then echo 'it went into emergency mode'
    elif [ -n "$has_ip" ] && [ -n "$had_route" ] && ! default_route "$had_route" >/dev/null; then echo 'it had no default route'
    elif [ -n "$has_ip" ] && [ -n "$had_link" ] && ! has_our_address; then echo "it had no address on $had_link"
    elif [ -n "$had_route" ] && gateway_is_silent; then echo 'its gateway did not answer'
    elif [ -n "$had_sshd" ] && ! runs_sshd; then echo 'sshd did not start'
    fi
}
