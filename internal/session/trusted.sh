# Prints "trusted" if the store accepts unsigned paths from this user. A daemon older than Nix 2.14 doesn't say.
nix() { command nix --extra-experimental-features nix-command "$@"; }
if [ -w /nix/var/nix/db ] || { nix store info || nix store ping; } 2>&1 | grep -q '^Trusted: 1'; then
    echo trusted
fi
