# Reads the host on its way to $toplevel when the services are steady that have begun to start in the last $recent
# minutes; at once if $settle is 0.
# uses: observe.sh units.sh steady.sh
# input: toplevel - the wanted system
# input: settle - see steady.sh
# global: scope excused - for await_steady

scope=recent excused=/nix/var/deploy-ssh/failed
[ "$settle" = 0 ] || await_steady "$settle" >/dev/null
units
observe "$toplevel"
