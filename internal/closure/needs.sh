# Protects $needs, the profiles of the deploy $run and the store paths that its steps refer to, from the garbage collector. A link
# to a path that isn't there yet becomes a root when the path arrives. release.sh ends this.
if [ -w /nix/var/nix/gcroots ]; then
    links=/nix/var/nix/gcroots/deploy-ssh-steps/run-$run
    # shellcheck disable=SC2016 # the inner shell expands it
    mkdir -p "$links" && printf '%s\n' "$needs" | xargs sh -c 'exec ln -sfn "$@" "$0"' "$links" || exit
fi
