# Prints the leftovers in some closures whose files don't match the hash that the store has for them.
# uses: leftovers.sh privatecache.sh
# input: roots - the paths that lead to these closures
# input: toplevel - the system among them, or nothing
set -f
use_local_store

# Only root keeps a record of the profiles in use. Without it, every deploy would read all of their files.
[ -w /nix/var/nix/gcroots ] || roots=$toplevel
[ -n "$roots" ] || exit 0
# shellcheck disable=SC2086 # a list of paths
closure=$(nix-store -qR $roots) || exit

suspects=$(leftovers "$closure") || exit
if [ -d "$marks" ]; then
    for path in $(without "$closure" "$suspects"); do
        [ ! -e "$marks/${path##*/}" ] || suspects="$suspects $path"
    done
fi
[ -n "$suspects" ] || exit 0

# Nix stops at a path that it can't read. So if a group fails, each of its paths is verified alone.
# shellcheck disable=SC2086 # a list of paths
groups=$(printf '%s\n' $suspects | xargs -n 32) || exit
# shellcheck disable=SC2086 # a list of paths
printf '%s\n' "$groups" | while read -r group; do
    if nix-store --verify-path $group 2>/dev/null; then intact=yes; else intact=; fi
    for path in $group; do
        if [ -n "$intact" ] || nix-store --verify-path "$path" 2>/dev/null; then
            [ ! -e "$marks/${path##*/}" ] || rm -f "$marks/${path##*/}"
        else
            mkdir -p "$marks" 2>/dev/null && touch "$marks/${path##*/}" 2>/dev/null
            echo "$path"
        fi
    done
done
rmdir "$marks" 2>/dev/null || :
