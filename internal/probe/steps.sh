# Reads the notes about unfinished steps.

# steps_below ROOT: prints the steps of a deploy that are neither done nor undone. A reboot doesn't change that.
# Package action writes them. Whatever the file contains, the answer stays short and in one piece.
steps_below() {
    local root="$1" step unit
    [ -f "$root/nix/var/deploy-ssh/steps" ] || return 0
    head -c 20000 "$root/nix/var/deploy-ssh/steps" | tr -d '\000' | while IFS= read -r step || [ -n "$step" ]; do
        [ -z "$step" ] || printf 'open-step %s\n' "$step"
    done
    [ ! -f "$root/nix/var/deploy-ssh/failed" ] || head -n 10000 "$root/nix/var/deploy-ssh/failed" | tr -d '\000' | while read -r unit; do
        [ -z "$unit" ] || printf 'failed-before-steps %s\n' "$unit"
    done
}
