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
# header_keys ARG...: prints the settings for extra headers that git reads with these arguments, also those of a repository.
header_keys() {
    place=options
    for word; do
        shift
        case $place:$word in
        options:-C | options:-c | options:--git-dir | options:--work-tree) place=value ;;
        options:-* | value:*) place=options ;;
        *) place=rest && continue ;;
        esac
        set -- "$@" "$word"
    done
    LC_ALL=C git "$@" config --name-only --get-regexp '^http[.].*[.]extraheader$' </dev/null 2>/dev/null
}
# The flake chooses the server. A helper may give a token to any, and saves or erases logins as the URL and the server say. Headers
# follow a redirect, and only a setting for the same URL clears them. -c would split that URL at a =.
if [ "$program" = git ]; then
    export EMPTY=
    while IFS= read -r key; do
        case $key in http.*) set -- "--config-env=$key=EMPTY" "$@" ;; esac
    done <<END
$(header_keys "$@")
END
    set -- -c credential.helper= -c http.extraHeader= "$@"
fi
exec "$program" "$@"
