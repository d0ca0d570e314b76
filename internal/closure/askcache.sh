# ask_cache SECONDS URL WORDS: runs nix store WORDS with the cache as its store. The URL can have a password, and every
# user can read arguments.
# uses: util/standin/timeout.sh
ask_cache() (
    seconds=$1 cache_url=$2
    shift 2
    NIX_CONFIG="$NIX_CONFIG
store = $cache_url" timeout "$seconds" nix --extra-experimental-features nix-command store "$@"
)
