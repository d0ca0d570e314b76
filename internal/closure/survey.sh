# Prints what a plan wants to know about this host, as "NAME VALUE" lines: first the answer of
# preflight, then how the running closure differs from the wanted one, $paths. It writes nothing but
# a private cache, which it removes.
# uses: preflight.sh probe/store.sh
# input: paths
# input: against - the path to compare with, if not the running system
LC_ALL=C
export LC_ALL
choose_store
lacks=$(preflight) || exit
printf '%s\n' "$lacks"
set -f

# Compares the running closure with the wanted one and prints only paths that one of them has alone.
# The whole closures would be most of the answer.
running=$(readlink -f "${against:-/run/current-system}" 2>/dev/null)
if [ -n "$running" ] && [ -e "$running" ] && current=$(nix-store -qR "$running" 2>/dev/null); then
    say running-read yes
    gone=$(printf '%s\n' "$current" "$paths" "$paths" | sort | uniq -u)
    for path in $gone; do say gone "$path"; done
    for path in $(printf '%s\n' "$paths" "$current" "$current" | sort | uniq -u); do say came "$path"; done
    [ -n "$gone" ] && printf '%s\n' "$gone" | xargs nix-store -q --size | sed 's/^/gone-size /'
fi
[ -r /run/current-system/nixos-version ] && IFS= read -r label </run/current-system/nixos-version
[ -n "$label" ] && say label "$label"

# Prints the newest generation. The next one gets the number after it.
set +f
newest=0
for link in /nix/var/nix/profiles/system-*-link; do
    n=${link##*system-} n=${n%-link}
    case $n in '' | *[!0-9]*) continue ;; esac
    [ "$n" -gt "$newest" ] && newest=$n
done
[ "$newest" -gt 0 ] && say newest "$newest $(readlink -f "/nix/var/nix/profiles/system-$newest-link")"
say surveyed yes
