# A rollback must not need the Nix that the bad system has set up.

nix_starts() { timeout 30 nix-store --version >/dev/null 2>&1; }

# bypass_broken_nix: has later commands ignore nix.conf and, if that is not enough, take the Nix that the host has booted with.
# Fails if Nix starts as it is.
bypass_broken_nix() {
    if nix_starts; then return 1; fi
    export NIX_CONF_DIR=/var/empty NIX_USER_CONF_FILES=/dev/null
    nix_starts || PATH=/run/booted-system/sw/bin:$PATH
}
