# Has this host fetch paths again from its own caches, or build them again.
# uses: privatecache.sh
# input: damaged - the paths
# hook: attended
set -f
private_cache
status=0
for path in $damaged; do
    attended nix-store --repair-path "$path" 2>&1 || status=1
done
exit $status
