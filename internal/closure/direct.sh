# Adds paths to this host's store that came with this script.
# uses: keep.sh leftovers.sh privatecache.sh
# input: missing - the paths; the host may have some of them
# input: roots - the paths whose closures they complete
# input: sent unpack - what the receiving end of an ssh:// store reads, in base64, and the command that unpacks it
# input: room - how many KiB the store must have free, or 0; with less, the script ends with 75
set -f
if [ "$room" -gt 0 ]; then
    free=$(df -Pk /nix/store | { read -r _ && read -r _ _ _ blocks _ && echo "$blocks"; })
    [ "$free" -ge "$room" ] || exit 75
fi
if ! command -v "${unpack%% *}" >/dev/null; then
    echo "error: the host has no ${unpack%% *}"
    exit 1
fi
private_cache
# shellcheck disable=SC2086 # a list of paths
keep $missing
if has_leftovers "$missing"; then found=yes; else found=no; fi
# The paths are not unpacked into a file, because $scratch is in memory, and a small host has little of that.
# The store checks each path's hash, so damaged input can't pass. At the end it names those of $roots that it has.
{ printf '%s\n' "$sent" | base64 -d | $unpack | nix-store --serve --write >"$scratch/answers"; } 2>&1 || killed $?
for root in $roots; do
    grep -qaF "$root" "$scratch/answers" || exit 1
done
echo "leftovers $found"
release
