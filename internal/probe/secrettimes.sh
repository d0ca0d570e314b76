# Prints when each of the host's secrets was last written, as "secret SECONDS PATH", and the running system.
# uses: util/redact/declared.sh
# input: node_secrets - the paths of the node's own secrets, separated by spaces

# say_placed: we move files into place, also old ones at a rollback. That sets only the time of their last change.
# A secret that is missing may have been there until the last activation, which may have been a rollback.
say_placed() {
    local file
    # shellcheck disable=SC2086 # a list of paths
    find /run/deploy-ssh-secrets/* /run/keys/* $node_secrets -type f -printf 'secret %C@ %p\n'
    for file in $node_secrets; do
        [ -e "$file" ] || find /run/current-system -maxdepth 0 -printf "secret %T@ $file\n"
    done
}

# say_declared: those of sops-nix and agenix. Of a user's secrets it prints only the folder, since the user chooses their names.
say_declared() {
    local declared
    declared=$(with_declared 'BEGIN { find_declared(); for (path in secrets) print path }')
    # shellcheck disable=SC2086 # a list of paths
    find -L /run/agenix /run/secrets /run/secrets-for-users $declared -type f -printf 'secret %T@ %p\n'
    find /run/user/*/agenix.d /run/user/*/secrets.d -type f -printf 'secret %T@ %H\n'
}

say_placed 2>/dev/null
say_declared 2>/dev/null
[ ! -e /run/current-system ] || echo "system $(readlink -f /run/current-system)"
