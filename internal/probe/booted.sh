# Reads the host on its way to $toplevel when it has booted and its services are steady. It waits for the
# end of the boot for two minutes at most.
# uses: observe.sh units.sh steady.sh
# input: toplevel - the wanted system
# input: settle - see steady.sh
# global: has_just_booted - for observe

timeout 120 systemctl --wait is-system-running >/dev/null 2>&1
await_steady "$settle" >/dev/null
units
has_just_booted=yes
observe "$toplevel"
