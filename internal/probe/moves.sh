# Reads what moveData and postgresUpgrade have noted; see package moves. It starts no process.

# say_receipt FILE: prints the receipt of a copy.
say_receipt() {
    local line
    echo 'move copy'
    while IFS= read -r line; do printf 'move copy %s\n' "$line"; done <"$1"
}

# say_moves ROOT: prints all receipts, and the units that are stopped for a copy.
say_moves() {
    local file line
    for file in "$1"/nix/var/deploy-ssh-moves/*; do
        case ${file##*/} in *.*) continue ;; esac
        [ ! -r "$file" ] || say_receipt "$file"
    done
    for file in "$1"/run/deploy-ssh-modules/*/stop; do
        [ -r "$file" ] || continue
        while IFS= read -r line; do printf 'move stop %s\n' "$line"; done <"$file"
        [ -r "${file%/*}/stopped" ] || continue
        while IFS= read -r line; do printf 'move stop unit %s\n' "$line"; done <"${file%/*}/stopped"
    done
}
