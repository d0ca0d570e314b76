# Adds paths to this host's store that came with this script.
# uses: keep.sh leftovers.sh privatecache.sh
# input: missing - the paths; the host may have some of them
# input: roots - the paths whose closures they complete
# input: sent unpack - what the receiving end of an ssh:// store reads, in base64, and the command that unpacks it
set -f
private_cache
# shellcheck disable=SC2086 # a list of paths
keep $missing
if has_leftovers "$missing"; then found=yes; else found=no; fi
printf '%s\n' "$sent" | base64 -d | $unpack >"$scratch/sent" || exit
# The store checks each path's hash, so damaged input can't pass. At the end it names those of $roots that it has.
nix-store --serve --write <"$scratch/sent" 2>&1 >"$scratch/answers" || killed $?
for root in $roots; do
    grep -qaF "$root" "$scratch/answers" || exit 1
done
echo "leftovers $found"
release
