# Reads the host, with all units that don't run.
# uses: observe.sh units.sh steady.sh
# input: toplevel - the wanted system

look all
units
observe "$toplevel"
