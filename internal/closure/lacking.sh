# Prints the paths that this host's store lacks.
# uses: probe/store.sh
# input: paths
choose_store
printf '%s\n' "$paths" | xargs nix-store --check-validity --print-invalid
