# Begins a copy: protects what the deploy needs from the garbage collector, and prints the answer of preflight.
# uses: preflight.sh
# input: run - the deploy
# input: needs - its profiles, and the store paths that its steps refer to

# A link to a path that isn't there yet becomes a root when the path arrives. release.sh ends this.
if [ -n "$needs" ] && [ -w /nix/var/nix/gcroots ]; then
    links=/nix/var/nix/gcroots/deploy-ssh-steps/run-$run
    # shellcheck disable=SC2016 # the inner shell expands it
    mkdir -p "$links" && printf '%s\n' "$needs" | xargs sh -c 'exec ln -sfn "$@" "$0"' "$links" || exit
fi
preflight
