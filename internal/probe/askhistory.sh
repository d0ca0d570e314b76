# Follows observe, and adds the host's past systems.
# uses: history.sh

history
