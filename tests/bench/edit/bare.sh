# The least that deploys a system: no check, no way back. NIX_SSHOPTS has the options for ssh.
# usage: bare.sh FLAKE NAME [USER@]HOST
set -eu
derivation=$(nix eval --raw "$1#nixosConfigurations.\"$2\".config.system.build.toplevel.drvPath")
system=$(nix-store --realise "$derivation")
nix copy --to "ssh://$3" "$system"
# shellcheck disable=SC2086,SC2029 # a list of options; the path is known here
ssh $NIX_SSHOPTS "$3" "$system/bin/switch-to-configuration test &&
    nix-env -p /nix/var/nix/profiles/system --set $system && $system/bin/switch-to-configuration boot"
