# Gives guards an order, and prints the state of each after that. guard.go explains the orders and the states.
#
# uses: activate/decision.sh guardstate.sh activate/stop.sh
# input: order ids

# order_guard DIR
order_guard() {
    case $order,$(guard_state "$1") in
    settle,waiting | settle,busy | stop,waiting | stop,busy) settle_guard "$1" ;;
    undo,waiting | undo,busy) ln -sfn yes "$1/login-failed" && decide "$1" back && wake_guard "$1" ;;
    pass,waiting | pass,busy) ln -sfn "$(readlink "$1/actions/newest")" "$1/actions/settled" ;;
    stop,acted | stop,asking)
        timeout 10 systemctl kill "deploy-ssh-${1##*/}-back.service" 2>/dev/null # its unit spares what an undo has started
        stop_unit "deploy-ssh-${1##*/}-back.service" 2>/dev/null
        rm -rf "$1"
        ;;
    esac </dev/null
    guard_state "$1"
}

# order_timer DIR: does the same for the timer that 0.14.0 gave to steps. That locks a file while it acts, and ends without its folder.
order_timer() {
    case $order in
    settle) flock -n "$1/lock" rm -rf "$1" ;;
    stop) rm -rf "$1" ;;
    esac 2>/dev/null
    if [ ! -d "$1" ]; then
        echo over
    elif flock -n "$1/lock" true && flock -n /run/deploy-ssh/acting true; then
        echo waiting
    else
        echo busy
    fi
}

for id in $ids; do
    case $id in
    undo.*) order_timer "/run/deploy-ssh-undo.${id#undo.}" ;;
    *) order_guard "/run/deploy-ssh/$id" ;;
    esac
done
