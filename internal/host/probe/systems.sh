# Finds the systems behind links.
# global: unwrapped - set by unwrap

# leads_to LINK PATH: whether a link leads to a path, without a process.
# shellcheck disable=SC3013 # every sh knows -ef
leads_to() { [ "$1" -ef "$2" ]; }

# unwrap LINK: sets $unwrapped to a path that leads to the system of a generation. deploy-rs makes generations of a wrapper, in which
# the system's files are links.
unwrap() {
    unwrapped=$1
    if [ -e "$1/deploy-rs-activate" ] && [ -L "$1/nixos-version" ]; then
        unwrapped=$(readlink -f "$1/nixos-version") && unwrapped=${unwrapped%/*}
    fi
}

# system_of LINK: prints the system of a generation.
system_of() { unwrap "$1" && readlink -f "$unwrapped"; }

# params TOPLEVEL: prints its kernel parameters, which may lack the final newline. NixOS makes a plain file. A link
# is not read, because a map that nobody trusts yet can lead it to a device.
params() {
    local line=''
    [ -r "$1/kernel-params" ] && [ ! -L "$1/kernel-params" ] && { IFS= read -r line <"$1/kernel-params" || :; }
    printf '%s' "$line"
}

# unseen_boot: succeeds if a deploy has rebooted the host into the running system, and none has seen how that ended.
unseen_boot() {
    local rebooted_into
    [ -r /nix/var/deploy-ssh-reboot ] && read -r _ rebooted_into </nix/var/deploy-ssh-reboot &&
        leads_to /run/booted-system "$rebooted_into" && leads_to /run/current-system "$rebooted_into"
}
