# Runs over a test login, and so proves that logins work. It stops each rollback timer on this host that waits for that, also those
# of earlier deploys, which would roll back later otherwise. It prints how it found the host; see Answer in activate.go.
#
# input: id boot_id - the deploy, and the boot on which it has activated its system
own=/run/deploy-ssh/$id

# may_have_failed: whether our timer waits after an activation that is not known to have gone well.
may_have_failed() { [ -e "$own/back.sh" ] && [ ! -e "$own/test.good" ] && [ ! -L "$own/decided" ]; }

# nears_emergency_mode: sshd may still answer on a host that waits for a required mount, or is on its way into emergency mode.
nears_emergency_mode() {
    timeout 10 systemctl --plain --no-legend list-jobs emergency.target local-fs.target | grep -q ' start ' ||
        timeout 10 systemctl -q is-active emergency.target
} </dev/null

# timer_is_over DIR: what such a timer did shows in what the host runs. One that somebody has stopped leaves no result.
timer_is_over() {
    [ ! -e "$1/back.result" ] || return 0
    [ "$(readlink "$1/decided")" = back ] || return 1
    case $(timeout 10 systemctl is-active "deploy-ssh-${1##*/}-back.service") in inactive | failed) ;; *) false ;; esac
}

# still_activates DIR: this login proves nothing about an activation that has not ended yet.
still_activates() { [ ! -e "$1/test.result" ] && timeout 10 systemctl -q is-active "deploy-ssh-${1##*/}-test.service"; }

# stop_timer DIR: fails if the timer has already decided to roll back.
stop_timer() {
    local decided=confirmed
    ln -s confirmed "$1/decided" 2>/dev/null || decided=$(readlink "$1/decided")
    # With this file the link leads somewhere, which later readers can see without a process.
    [ "$decided" != confirmed ] || true 2>/dev/null >"$1/confirmed"
    [ ! -p "$1/back.wake" ] || : <>"$1/back.wake"
    [ "$decided" != back ]
}

# rollback_applies DIR: a timer leaves a host alone that runs a third system by now; see switch_back.
rollback_applies() { grep -qxF -- "$(readlink -f /run/current-system)" "$1/test.toplevel" "$1/back.toplevel"; }

read -r boot </proc/sys/kernel/random/boot_id
if [ "$boot" != "$boot_id" ]; then
    # Two machines can share an address. A login to one of them proves nothing about the other, and
    # must not confirm what waits here.
    echo 'the login reached another machine, or the host has rebooted' >&2
    exit 1
fi
# The deployer sends a line when it has read the begin of this answer. A login that can't get that far runs no
# other script either, and must not keep the host on this system.
if ! timeout 30 sh -c 'read -r _' <&3; then
    echo unheard
    exit 0
fi
if may_have_failed && nears_emergency_mode; then
    echo 'a required mount has failed or hangs, so the host may go into emergency mode' >&2
    exit 1
fi

answer=confirmed
for run in /run/deploy-ssh/*; do
    [ -e "$run/back.sh" ] || continue
    if [ "$run" = "$own" ]; then
        stop_timer "$run" || answer=back
    elif timer_is_over "$run" || still_activates "$run"; then
        continue
    elif ! stop_timer "$run" && [ $answer = confirmed ] && rollback_applies "$run"; then
        answer=taken-back
    fi
done
echo $answer
