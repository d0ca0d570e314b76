# Reads what moveData and postgresUpgrade have noted; see package moves. It starts no process.

# for_each_receipt FUNCTION
for_each_receipt() {
    local file
    for file in /nix/var/deploy-ssh-moves/*; do
        case ${file##*/} in *.new) continue ;; esac
        [ ! -r "$file" ] || "$1" "$file"
    done
}

# say_receipt FILE
say_receipt() {
    local line
    echo 'move copy'
    while IFS= read -r line; do printf 'move copy %s\n' "$line"; done <"$1"
}

# say_moves: prints all receipts, and the units that are stopped for a copy.
say_moves() {
    local file line
    for_each_receipt say_receipt
    for file in /run/deploy-ssh-modules/*/stop; do
        [ -r "$file" ] || continue
        while IFS= read -r line; do printf 'move stop %s\n' "$line"; done <"$file"
        [ -r "${file%/*}/stopped" ] || continue
        while IFS= read -r line; do printf 'move stop unit %s\n' "$line"; done <"${file%/*}/stopped"
    done
}
