# Takes the place of $program, ssh or git, for a Nix that evaluates an untrusted flake; $path leads to the real one.
refuse() {
    echo "deploy-ssh fetches nothing $1 for an untrusted flake" >&2
    exit 1
}
# A flake can put a .git into the store, whose config names commands. It can lead there through a link, and git tries endings.
outside_the_store() {
    name=$1
    while [ "$name" != "${name%/}" ]; do name=${name%/}; done
    for folder in "$1" "$name.git"; do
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
    git:file://*%*) refuse 'from a file URL with %' ;; # git would decode it
    git:file://*) outside_the_store "/${word#file://*/}" ;; # git ignores the host
    git:*) outside_the_store "$word" ;;
    esac
done
export PATH="$path"
exec "$program" "$@"
