# Watches the deployer's connection, to tell one that it has closed from one that has broken.
#
# optional: had_port had_peer_port - our login; see load_network
# global: connection - open, stalled, unknown, or how it has ended: hung-up or lost
# global: received acknowledged - how many bytes have come over it, and how many of ours have arrived
connection=open received='' acknowledged=''

# read_connection: call it every few seconds. sshd also closes a connection that has stalled for long, which is no hang-up.
# Tailscale SSH has no socket that could show one.
read_connection() {
    local socket
    case $connection in hung-up | lost) return 0 ;; esac
    if [ -z "${had_port:-}" ] || [ -z "${had_peer_port:-}" ] ||
        ! socket=$(timeout 10 ss -Htni "sport = :$had_port and dport = :$had_peer_port" 2>/dev/null); then
        connection=unknown
        return 0
    fi
    case $socket in *bytes_received:*) received=${socket#*bytes_received:} received=${received%% *} ;; esac
    case $socket in *bytes_acked:*) acknowledged=${socket#*bytes_acked:} acknowledged=${acknowledged%% *} ;; esac
    case $socket in
    *backoff:*) connection=stalled ;;
    ESTAB*) connection=open ;;
    FIN-WAIT-1*) ;; # the deployer has yet to answer
    *) if [ $connection = open ]; then connection='hung-up'; else connection=lost; fi ;;
    esac
}
