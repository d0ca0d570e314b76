# Runs over a test login, and so proves that logins work. It settles the guard of our switch or restarts, and those of dead deploys,
# which would roll back later otherwise. It prints how it found the host; see Answer in activate.go.
#
# uses: switching/decision.sh probe/deploys.sh probe/holdfile.sh
# input: lock - the deploy under whose lock we work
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

# has_lock: whether our deploy has the host. Only then can the guard of another one be that of a deploy which has died.
has_lock() { ! read_hold || [ "$held_by" = "$lock" ]; }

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
    if [ ! -e "$run/back.sh" ] || guards_only_actions "$run"; then continue; fi
    if [ "$run" = "$own" ]; then
        settle_guard "$run" || answer=back
    elif timer_is_over "$run" || still_activates "$run"; then
        continue
    elif [ ! -L "$run/decided" ] && ! has_lock; then
        continue
    elif ! settle_guard "$run" && [ $answer = confirmed ] && rollback_applies "$run"; then
        answer=taken-back
    fi
done
echo $answer
