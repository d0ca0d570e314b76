# Protects $needs, store paths that the steps of a deploy refer to, from the garbage collector. A link to
# a path that isn't there yet becomes a root when the path arrives. Nobody knows when the last step has
# been undone, so the links stay for a week.
if [ -w /nix/var/nix/gcroots ]; then
    links=/nix/var/nix/gcroots/deploy-ssh-steps/$name
    # shellcheck disable=SC2016 # the inner shell expands it
    mkdir -p "$links" && printf '%s\n' "$needs" | xargs sh -c 'exec ln -sfn "$@" "$0"' "$links" || exit
    find "${links%/*}" -mindepth 1 -maxdepth 1 -type d -mtime +7 -exec rm -rf {} +
fi
