# A guard's decision is the link "decided" in its folder. A link appears together with its content, so whoever makes it decides:
# the guard itself, a test login, or the deployer.

# decide DIR confirmed|back: fails if it was decided before.
decide() { ln -s "$2" "$1/decided" 2>/dev/null; }

# settle_guard DIR: ends a guard without an undo. Fails if it has already decided to act.
settle_guard() {
    local decided=confirmed
    decide "$1" confirmed || decided=$(readlink "$1/decided")
    # With this file the link leads somewhere, which later readers can see without a process.
    [ "$decided" != confirmed ] || true 2>/dev/null >"$1/confirmed"
    wake_guard "$1"
    [ "$decided" != back ]
}

wake_guard() { [ ! -p "$1/back.wake" ] || : <>"$1/back.wake"; }

# still_activates DIR: a login proves nothing about an activation that has not ended yet.
still_activates() { [ ! -e "$1/test.result" ] && timeout 10 systemctl -q is-active "deploy-ssh-${1##*/}-test.service"; }
