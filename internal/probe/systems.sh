# Finds the systems behind links.
# uses: notes.sh
# global: unwrapped - set by unwrap
# global: resolved - set by resolve
# global: kernel_params - set by read_params

# leads_to LINK PATH: whether a link leads to a path, without a process.
# shellcheck disable=SC3013 # every sh knows -ef
leads_to() { [ "$1" -ef "$2" ]; }

# resolve LINK: sets $resolved to the real path of a link. For a folder that takes no process.
resolve() {
    local here="$PWD"
    if cd -P "$1" 2>/dev/null; then
        resolved=$PWD
        cd "$here" 2>/dev/null || cd / || return
    else
        resolved=$(readlink -f "$1")
    fi
}

# unwrap LINK: sets $unwrapped to a path that leads to the system of a generation. deploy-rs makes generations of a wrapper, in which
# the system's files are links.
unwrap() {
    unwrapped=$1
    if [ -e "$1/deploy-rs-activate" ] && [ -L "$1/nixos-version" ]; then
        unwrapped=$(readlink -f "$1/nixos-version") && unwrapped=${unwrapped%/*}
    fi
}

# resolve_system LINK: sets $resolved to the system of a generation.
resolve_system() {
    resolved=
    unwrap "$1" && resolve "$unwrapped"
}

# system_of LINK: prints the system of a generation.
system_of() { resolve_system "$1" && printf '%s\n' "$resolved"; }

# read_params TOPLEVEL: sets $kernel_params to its kernel parameters, which may lack the final newline. NixOS makes a plain file. A link
# is not read, because a map that nobody trusts yet can lead it to a device.
read_params() {
    kernel_params=
    if [ -r "$1/kernel-params" ] && [ ! -L "$1/kernel-params" ]; then IFS= read -r kernel_params <"$1/kernel-params" || :; fi
}

# params TOPLEVEL: prints its kernel parameters.
params() { read_params "$1" && printf '%s' "$kernel_params"; }

# same_params TOPLEVEL OTHER: whether two systems have the same kernel parameters.
same_params() {
    local first
    read_params "$1"
    first=$kernel_params
    read_params "$2"
    [ "$first" = "$kernel_params" ]
}

# unseen_boot: succeeds if a deploy has rebooted the host into the running system, and none has seen how that ended.
unseen_boot() {
    local rebooted_into
    [ -r "$reboot_note" ] && read -r _ rebooted_into <"$reboot_note" &&
        leads_to /run/booted-system "$rebooted_into" && leads_to /run/current-system "$rebooted_into"
}
