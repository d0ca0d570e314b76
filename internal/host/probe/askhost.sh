# Reads the host.
# uses: observe.sh restarts.sh
# input: toplevel - the wanted system

restarts &
observe "$toplevel"
