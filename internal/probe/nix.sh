# A rollback must not need the Nix that the bad system has set up.
# uses: store.sh

nix_works() (choose_store && timeout 30 nix-store --check-validity /run/current-system >/dev/null 2>&1)

# bypass_broken_nix: has later commands ignore nix.conf and, if that is not enough, take the Nix that the host has booted with.
# Fails if Nix works as it is.
bypass_broken_nix() {
    if nix_works; then return 1; fi
    export NIX_CONF_DIR=/var/empty NIX_USER_CONF_FILES=/dev/null
    nix_works || PATH=/run/booted-system/sw/bin:$PATH
}
