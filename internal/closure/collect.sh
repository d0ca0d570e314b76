# Prints "min-free BYTES" if this host's Nix collects garbage by itself; see LocalStore::autoGC in Nix's src/libstore/gc.cc.
# It then frees that much more than $lacking bytes, unless that is 0, and leaves the closures of the paths $present alone.
# uses: privatecache.sh
# input: lacking present
# hook: attended
set -f
private_cache
nix() { command nix --extra-experimental-features nix-command "$@"; }
settings=$(nix config show 2>/dev/null || nix show-config 2>/dev/null)
setting() { printf '%s\n' "$settings" | sed -n "s/^$1 = \([0-9]*\)\$/\1/p"; }
least=$(setting min-free)
[ "${least:-0}" != 0 ] && [ "$(setting max-free)" != 0 ] || exit 0
echo "min-free $least"
[ "$lacking" != 0 ] || exit 0

# A disk without room even for these links needs the collection all the more, and the copy then brings the paths again.
# shellcheck disable=SC2086 # a list of paths
[ -z "$present" ] || nix-store --add-root "$scratch/present" --indirect --realise $present --option substitute false >/dev/null 2>&1
[ ${#least} -lt 18 ] || least=0 # the sum would overflow
attended nix-store --gc --max-freed $((lacking + least)) --quiet >/dev/null || exit
# Btrfs counts the space as free only after its next commit.
sync -f /nix/store 2>/dev/null || :
