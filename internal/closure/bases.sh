# Prints the closure of the running system: first each path, then the hash of each, then the size of each.
# uses: probe/store.sh
choose_store
running=$(readlink -e /run/current-system) || exit 0
paths=$(nix-store -qR "$running") || exit
printf '%s\n' "$paths"
for what in hash size; do printf '%s\n' "$paths" | xargs nix-store -q --$what || exit; done
