# Fails with Nix's message unless this host's store has the paths.
# uses: probe/store.sh
# input: roots
set -f
choose_store
# shellcheck disable=SC2086 # a list of paths
nix-store --check-validity $roots
