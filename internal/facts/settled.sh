# Reads the host on its way to $toplevel when its services are steady; at once if $settle is 0.
# systemd takes seconds to describe hundreds of units. Only a wait for longer than a service is recent needs that.
[ "$settle" -gt 10000 ] || scope=recent
[ "$settle" = 0 ] || await_steady "$settle" >/dev/null
units
observe "$toplevel"
