# Reads the host on its way to $toplevel when the services are steady that have begun to start in the last $recent
# minutes; at once if $settle is 0.
scope=recent excused=/nix/var/deploy-ssh/failed
[ "$settle" = 0 ] || await_steady "$settle" >/dev/null
units
observe "$toplevel"
