# Becomes the other end of nix copy.
# uses: probe/store.sh
choose_store
exec nix-daemon --stdio
