# Lets Nix work on a full disk.
# uses: probe/store.sh
# global: reserve - the file that Nix keeps for that
reserve=/nix/var/nix/db/reserved

available() { df -Pk /nix/store | awk 'NR == 2 { printf "%.0f\n", $4 * 1024 }'; }

# use_reserve: lets Nix work on a full disk for the rest of this shell. Nix keeps a file of 8 MiB to delete when the disk is full,
# but it first opens its database, which needs room. So this deletes it ahead of Nix, and keeps Nix from making it again.
use_reserve() {
    choose_store # the daemon may not start on a full disk
    [ "$(available)" -le 16777216 ] || return 0
    rm -f $reserve 2>/dev/null
    export NIX_CONFIG="${NIX_CONFIG:-}
gc-reserved-space = 0"
}
