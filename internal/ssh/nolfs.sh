# Takes the place of ssh for a Nix that evaluates an untrusted flake; $path leads to the real one. For Git LFS, Nix gives
# ssh a repository's URL unchecked, and the host's shell gets its path without quotes.
case " $* " in *' git-lfs-authenticate '*)
    echo 'deploy-ssh fetches nothing with Git LFS over ssh for an untrusted flake' >&2
    exit 1
    ;;
esac
export PATH="$path"
exec ssh "$@"
