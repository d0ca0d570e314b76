# Prints what a host has of the settings that a switch leaves alone; see Host in package effects. No password's hash leaves the host.
# uses: say.sh
# input: users - those whose passwords are in question, one a line
# input: files - the files with their new hashes, one a line

digest_of() {
    local sum
    sum=$(printf %s "$1" | sha256sum) && printf %s "${sum%% *}"
}

while IFS=: read -r name _ id _; do say_of uid "$name" "$id"; done </etc/passwd || exit
while IFS=: read -r name _ id _; do say_of gid "$name" "$id"; done </etc/group || exit
[ ! -r /etc/shadow ] || while IFS=: read -r name hash _; do
    case "
$users
" in *"
$name
"*) ;; *) continue ;; esac
    case $hash in '!'* | '*'*) say_of password "$name" locked ;; *) say_of password "$name" "$(digest_of "$hash")" ;; esac
done </etc/shadow
lines "$files" | while IFS= read -r file; do
    hash=$(timeout -s KILL 3 head -c 4096 -- "$file" 2>/dev/null) || continue
    # The file may hold something else, which a digest would let people guess.
    case $hash in '$'*) say_of password-file "$file" "$(digest_of "$hash")" ;; esac
done
if [ -r /proc/modules ]; then
    loaded=
    while read -r name _; do loaded="$loaded $name"; done </proc/modules
    say modules "$loaded"
fi
echo end
