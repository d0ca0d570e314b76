# Rebuilds archives from patches, and has Nix add them to the store. They lie in a binary cache beside the store, so Nix
# checks their hashes, keeps their order, and takes whatever else they need from the other caches of $config.
# uses: fetch.sh keep.sh localcache.sh privatecache.sh
# input: size plan_size - how many bytes come on descriptor 3, and how many of them are the plan; the frames follow it
# input: piece - after so many of them it prints "received"
# input: missing config - as in realise.sh
# input: window_log - for zstd's --long
# optional: patience - every attended script has it
# The plan is compressed. It has a line "N REQUESTS PARTS PATHS BASES" for each bundle:
#   REQUESTS   has `nix-store --serve` print the old archives; in base64
#   PARTS      "AT:SIZE:FRAME_AT:FRAME_SIZE,...": ranges of the old archives, and the frames that go with them
#   PATHS      "HASH:SIZE:NARINFO,...": the new archives; NARINFO is in base64
#   BASES      the old paths, for a Nix without --serve
# It prints "unpatched N REASON" for a bundle that fails and, if Nix fails, "arrived PATH" for what is there all the same.
set -f
private_cache
# shellcheck disable=SC2086 # a list of paths
keep $missing
local_cache
cd "$work" || exit

# In pieces, so that the limit is one for silence.
left=$size
while [ "$left" -gt 0 ] && timeout "$patience" head -c $((left < piece ? left : piece)) <&3 >>received; do
    left=$((left - piece))
    echo received
done
[ "$(stat -c %s received)" -eq "$size" ] || { echo 'only a part of the patches has reached the host' && exit 1; }

# range FILE AT SIZE
range() { dd if="$1" iflag=skip_bytes,count_bytes skip="$2" count="$3" bs=1M status=none; }

# dump_bases: prints the same as `nix-store --serve`, but starts Nix once for each path.
dump_bases() {
    head -c 16 /dev/zero
    printf '%s\n' "$bases" | xargs -n 1 nix-store --dump
}

# rebuild: the checksum of each frame finds a base that differs. Nix sees a path only when all of its bundle is there.
rebuild() (
    printf '%s\n' "$requests" | base64 -d | nix-store --serve >old 2>/dev/null || dump_bases >old || exit
    for_each "$parts" restore >new && rm old window || exit
    for_each "$paths" cut_out <new && rm new || exit
    for_each "$paths" describe
)
# shellcheck disable=SC2317,SC2329 # for_each calls them
{
    # Nix's greeting of 16 bytes stands before the old archives.
    restore() { range old $(($1 + 16)) "$2" >window && range received $((plan_size + $3)) "$4" | zstd -dcq --long="$window_log" --patch-from=window; }
    cut_out() { head -c "$2" >"cache/nar/$1.nar"; }
    describe() { printf '%s\n' "$3" | base64 -d >"cache/$1.narinfo"; }
    discard() { rm -f "cache/nar/$1.nar" "cache/$1.narinfo"; }
}

# for_each LIST COMMAND: calls the command with the fields of each item, until it fails.
for_each() {
    local command="$2" item IFS=,
    for item in $1; do
        IFS=:
        # shellcheck disable=SC2086 # the fields
        "$command" $item || return
    done
}

range received 0 "$plan_size" | zstd -dcq >plan || exit
while read -r n requests parts paths bases; do
    words=$(rebuild 2>&1 </dev/null) && continue
    echo "unpatched $n $(printf '%s\n' "$words" | grep -v -m 1 '^warning:')"
    # The disk may be full.
    rm -f old window new
    (for_each "$paths" discard)
done <plan
rm -f received

use_caches "$config
extra-substituters = file://$work/cache?trusted=true"
# shellcheck disable=SC2086 # a list of paths
fetch $missing || {
    lacking=$(nix-store --check-validity --print-invalid $missing) && printf 'arrived %s\n' $missing $lacking | sort | uniq -u
    exit 1
}
