# Takes the place of $program, ssh or git, for a Nix that evaluates an untrusted flake; $path leads to the real one.
refuse() {
    echo "deploy-ssh fetches nothing $1 for an untrusted flake" >&2
    exit 1
}
# A flake can put a .git into the store, whose config names commands. It can lead there through a link, and git tries endings.
outside_the_store() {
    name=$1
    while [ "$name" != "${name%/}" ]; do name=${name%/}; done
    for folder in "$name" "$name.git"; do
        [ ! -f "$folder" ] || folder=$(dirname -- "$(readlink -f -- "$folder")") # such a file can name a repository
        [ -d "$folder" ] || continue
        case $(cd -P -- "$folder" && pwd -P || echo unknown)/ in
        unknown/ | */nix/store/* | "${NIX_STORE_DIR:-/nix/store}"/*) refuse 'from a git repository in the Nix store' ;;
        esac
    done
}
for word; do
    case $program:$word in
    # Nix gives ssh the repository's URL unchecked, and the host's shell gets its path without quotes.
    ssh:git-lfs-authenticate) refuse 'with Git LFS over ssh' ;;
    git:file://*%* | git:file://*\[* | git:\~*) refuse 'from a file URL with % or [, or from a path with ~,' ;; # git would rewrite it
    # git's own children don't come here. Without our variable, git would refuse local submodules itself.
    git:submodule) GIT_ALLOW_PROTOCOL=${GIT_ALLOW_PROTOCOL#file:} ;;
    git:file://*) outside_the_store "/${word#file://*/}" ;; # git ignores the host
    git:*) outside_the_store "$word" ;;
    esac
done
export PATH="$path"
# The flake chooses the server. A helper may give a token to any, and saves or erases logins as the URL and the server say. Headers
# follow a redirect, and only a setting for the same URL clears them.
if [ "$program" = git ]; then
    while IFS= read -r key; do
        [ -z "$key" ] || set -- -c "$key=" "$@"
    done <<END
credential.helper
http.extraHeader
$(git -C / config --name-only --get-regexp '^http[.].*[.]extraheader$' </dev/null)
END
fi
exec "$program" "$@"
