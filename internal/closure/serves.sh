# nix_serves: whether this machine's Nix has `nix-store --serve`, which answers a greeting with 16 bytes.
nix_serves() {
    [ "$(printf '\353\235\014\071\0\0\0\0\005\002\0\0\0\0\0\0' | nix-store --serve 2>/dev/null | wc -c)" -eq 16 ]
}
