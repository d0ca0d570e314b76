# Prints the paths that this host's store lacks.
# uses: privatecache.sh
# input: paths
use_local_store
printf '%s\n' "$paths" | xargs nix-store --check-validity --print-invalid
