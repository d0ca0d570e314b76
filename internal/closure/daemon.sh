# Becomes the other end of nix copy.
# uses: host/probe/store.sh
choose_store
exec nix-daemon --stdio
