# Our side of moveData and postgresUpgrade, each of which leaves a program on the host while its services are stopped. nix/data/README.md
# says what their functions promise.

# claim_copies MODULE...: fails with a reason unless the services are still stopped, and have not run since their data was copied.
claim_copies() {
    local module
    for module; do
        if [ ! -e "/run/deploy-ssh-modules/$module/program" ]; then
            echo 'the host has started the stopped services again'
            return 1
        fi
        timeout 60 sh -e "/run/deploy-ssh-modules/$module/program" claim_copy 2>&1 </dev/null || return
    done
}

# give_up_copies: after a rollback, the copies that were claimed for the new system are outdated, and their services may still be down.
give_up_copies() {
    local claim
    for claim in /run/deploy-ssh-modules/*/claimed; do
        [ ! -e "$claim" ] || timeout 120 sh -e "${claim%/*}/program" give_up </dev/null
    done
}
