# Questions about the connection that read_login has found.
# uses: probe/network.sh

# is_tunnelled: whether it comes from this host, as through a reverse tunnel. The end of such a tunnel closes it.
is_tunnelled() { case ${login_peer:-none} in 127.* | ::1 | "$login_address") ;; *) return 1 ;; esac }

# is_closed: fails if it is open, or if ss can't tell.
is_closed() {
    local socket
    socket=$(timeout 10 ss -Htn state established "sport = :$login_port and dport = :$login_peer_port" 2>/dev/null) && [ -z "$socket" ]
}
