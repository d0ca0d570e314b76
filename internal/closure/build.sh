# Builds $targets, whose derivations this host has, so that it has $results. $system is the system among
# them, if there is one. $own_roots, unless empty, is the folder for the gc roots, and $settings are lines for nix.conf.
# $keep_going is false to stop at the first failed build.
# uses: probe/store.sh
# input: targets results system own_roots settings keep_going
# hook: attended
set -f
choose_store build
[ -z "$settings" ] || export NIX_CONFIG="$NIX_CONFIG
$settings"
links=/nix/var/nix/gcroots/deploy-ssh-copy kept=
set --
if [ -n "$own_roots" ]; then
    set -- --add-root "$own_roots/built" --indirect
elif [ -w /nix/var/nix/gcroots ]; then
    # The copy has protected the derivations by a folder with the name of the first one.
    kept=${targets%%"
"*}
    kept=${kept%%!*}
    kept=$links/${kept##*/}
    # The link protects the system from the moment it exists. As after a copy, it goes when a
    # profile leads there.
    mkdir -p "$kept" || exit
    [ -z "$system" ] || ln -sfn "$system" "$links/last" || exit
fi
# shellcheck disable=SC2069,SC2086 # only messages are wanted; a list of targets
attended nix-store --realise --option keep-going "$keep_going" --no-gc-warning --log-format internal-json "$@" $targets 2>&1 >/dev/null
[ $? != 137 ] || echo 'error: nix-store was killed by signal 9'
# Only the store's own answer proves that all is there.
# shellcheck disable=SC2086 # a list of paths
nix-store --check-validity $results 2>/dev/null || exit 1
[ -z "$kept" ] || rm -rf "$kept"
