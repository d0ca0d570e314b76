# global: root runtime - set by find_state
#
# is_root: whether this script is root's. The first test saves root a process.
# shellcheck disable=SC3067 # every sh knows -O
is_root() { [ -O / ] || [ "$(id -u)" = 0 ]; }

# find_state: sets $root to what stands in front of the paths of deploy-ssh's own files, unless it is set: nothing for root, and
# a folder of their own for other users. $runtime is the /run there. A Mac has only /var/run until nix-darwin links /run to it.
# shellcheck disable=SC2034 # for the caller
find_state() {
    [ -n "${root:-}" ] || is_root || root=${XDG_STATE_HOME:-$HOME/.local/state}/deploy-ssh
    runtime=${root:=}/run
    [ -n "$root" ] || [ -d /run ] || runtime=/var/run
}
