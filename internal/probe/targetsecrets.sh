# Prints what a rollback must know to tell whether its target would lack secrets; see package compare/secretuse.
# uses: say.sh oldsecrets.sh

# say_target_secrets TOPLEVEL FILES: prints which of the FILES the host would lack after a rollback to a system, and the states of
# the units that are not inactive.
say_target_secrets() {
    local file unit state
    [ ! -e /run/deploy-ssh-secrets/.old/refill ] || say unfinished-refill yes
    for file in $2; do
        has_secret_for "$1" "$file" || say missing-secret "$file"
    done
    timeout 30 systemctl --plain --no-legend --no-pager --full list-units 2>/dev/null | while read -r unit _ state _; do
        [ "${state:-inactive}" = inactive ] || say unit-state "$unit $state"
    done
}

# has_secret_for TOPLEVEL FILE: whether the host has a secret, or has kept it for that system.
has_secret_for() {
    local kept=/run/deploy-ssh-secrets/.old/text
    [ ! -e "$2" ] || return 0
    old_secrets && [ "$old_secrets" = "$1" ] || return 1
    [ -e "$kept/${2#/run/deploy-ssh-secrets/}" ] || [ -e "$kept/.outside$2" ]
}
