# Decides whether Nix opens the host's store itself or asks the daemon. No other script sets NIX_REMOTE.
# optional: LOGIN_NIX_REMOTE - behind an elevation, the store that the login user would use; see session/elevate/stage.sh

# choose_store [build]: sets NIX_REMOTE for the rest of this shell.
#
# Our own work uses the local store where it can, because it may be what repairs the daemon. Nix's own choice isn't enough: Lix takes
# even root to the daemon, as do all logins of NixOS in LXC, and root in a nixos-container would open the read-only database.
# A build goes where the login's builds go, because the daemon may have a proxy, a TMPDIR and a priority of its own.
# shellcheck disable=SC2120 # only builds pass the argument
choose_store() {
    local socket=/nix/var/nix/daemon-socket/socket
    case ${NIX_REMOTE:-auto} in auto | daemon) ;; *) return 0 ;; esac # the owner has named a store
    if [ ! -w /nix/var/nix/db ]; then
        [ ! -e $socket ] || export NIX_REMOTE=daemon
    elif [ -e $socket ] && prefers_daemon "${1:-}" && daemon_answers; then
        export NIX_REMOTE=daemon
    elif [ "${1:-}" != build ] || login_uses_daemon; then
        export NIX_REMOTE=local
    fi
}

# prefers_daemon PURPOSE: a daemon that doesn't run as root (nix.daemonUser) could never delete what root adds to its store.
# shellcheck disable=SC3067 # every sh knows -O
prefers_daemon() { { [ "$1" = build ] || [ ! -O /nix/var/nix/db ]; } && login_uses_daemon; }

# On a Mac, darwin-rebuild uses the daemon even as root.
login_uses_daemon() { [ "${NIX_REMOTE:-${LOGIN_NIX_REMOTE:-}}" = daemon ] || [ "$(uname -s)" = Darwin ]; }

# daemon_answers: asks about a path, because Nix connects only when it has a question. A Mac has no timeout; there the limit of the
# whole script applies.
daemon_answers() {
    set -- nix-store --store daemon --check-validity --print-invalid /nix/store/00000000000000000000000000000000-none
    ! command -v timeout >/dev/null || set -- timeout 20 "$@"
    "$@" </dev/null >/dev/null 2>&1
}
