# Takes the place of $program, ssh or git, for a Nix that evaluates an untrusted flake; $path leads to the real one.
refuse() {
    echo "deploy-ssh fetches nothing $1 for an untrusted flake" >&2
    exit 1
}
for word; do
    case $program:$word in
    # Nix gives ssh the repository's URL unchecked, and the host's shell gets its path without quotes.
    ssh:git-lfs-authenticate) refuse 'with Git LFS over ssh' ;;
    # A flake can put a .git into the store, whose config names commands. It can lead there through a link.
    git:*)
        [ -d "${word#file://}" ] || continue
        case $(cd -P -- "${word#file://}" && pwd -P || echo unknown) in
        unknown | */nix/store/* | "${NIX_STORE_DIR:-/nix/store}"/*) refuse 'from a git repository in the Nix store' ;;
        esac
        ;;
    esac
done
export PATH="$path"
exec "$program" "$@"
