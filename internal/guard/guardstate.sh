# Tells what a guard is doing.
#
# uses: switching/decision.sh probe/deploys.sh

# action_runs ACTION: whether the host is still at work on it. Steps, secrets and restarts hold one lock while they act.
action_runs() {
    if [ -s "$1.busy" ]; then sh "$1.busy" </dev/null >/dev/null 2>&1; else ! flock -n /run/deploy-ssh/acting true; fi
}

# guard_state DIR: prints one of the states that activate/guard.go lists.
guard_state() {
    read_decision "$1"
    if [ "$decision" = back ] && [ -L "$1/cut-off" ]; then
        echo asking
    elif [ "$decision" = back ]; then
        echo acted
    elif [ -n "$decision" ] || ! unit_runs "deploy-ssh-${1##*/}-back.service"; then
        echo over
    elif still_activates "$1" || action_runs "$1/actions/$(readlink "$1/actions/newest")"; then
        echo busy
    else
        echo waiting
    fi
}
