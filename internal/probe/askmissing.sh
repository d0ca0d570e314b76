# Prints which of the node's secrets the host lacks, for a deployer that can't read their values.
# uses: say.sh
# optional: secret_files - the paths of the node's secrets

say_missing_secrets() {
    local file
    for file in ${secret_files:-}; do
        # Only root can tell a missing file from one in a closed folder.
        [ -e "$file" ] || [ ! -w /nix/var ] || say missing-secret "$file"
    done
}

say_missing_secrets
