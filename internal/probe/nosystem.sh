# Reads a host whose NixOS system is not ours to deploy, or that has none. It needs no root, no /proc and no GNU tools.
# uses: say.sh freeze.sh guards.sh hold.sh isnixos.sh origin.sh ownsteps.sh util/standin/state.sh

[ ! -r /nix/var/deploy-ssh-version ] || say state-version "$(head -n 1 /nix/var/deploy-ssh-version)"
say no-system yes
say valid yes
say account "$(id -un):$(id -gn 2>/dev/null)"
say machine "$(uname -m)"
! is_nixos || say nixos yes
for tool in nix-store nix-env; do
    ! found=$(command -v $tool) || say "tool-$tool" "$found"
done
# A system shows which node's machine this is, and a deploy of it may be under way.
if is_nixos && [ -e /run/current-system ]; then
    say_hold
    say_guards
    say_rescue
    origin_of "$(readlink -f /run/current-system)"
    [ ! -r /run/current-system/etc/hostname ] || say system-hostname "$(head -n 1 /run/current-system/etc/hostname)"
fi
open_steps
say_freeze ''
(
    find_state
    [ -z "$root" ] || say_freeze "$root"
)
