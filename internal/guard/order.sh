# Gives guards an order, and prints the state of each after that. activate/guard.go explains the orders and the states.
#
# uses: switching/decision.sh guardstate.sh switching/stop.sh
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

for id in $ids; do order_guard "/run/deploy-ssh/$id"; done
