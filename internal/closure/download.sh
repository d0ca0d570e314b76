# Downloads the archive of $path for a second, from the first of $caches that has it. It prints a line when the download
# begins, and then the number of bytes.
# uses: askcache.sh privatecache.sh
# input: caches path
set -f
private_cache
for url in $caches; do
    ask_cache 15 "$url" dump-path "$path" 2>/dev/null | {
        [ "$(head -c 1 | wc -c)" -eq 1 ] && echo && timeout 1 cat | wc -c
    } && break
done
:
