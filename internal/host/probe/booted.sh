# Reads the host on its way to $toplevel when it has booted and its services are steady. It waits for the
# end of the boot for two minutes at most.
# uses: say.sh observe.sh units.sh steady.sh
# input: toplevel - the wanted system
# input: settle - see steady.sh

timeout 120 systemctl --wait is-system-running >/dev/null 2>&1
await_steady "$settle" >/dev/null
units
# The boot goes on after a failed activation, and only its log shows that. Users can't write such an entry.
timeout 30 journalctl -b -q -o cat _UID=0 + _TRANSPORT=kernel 2>/dev/null | awk -F "'" '
    /^booting system configuration / { logged = 1 }
    /^Activation script snippet .*. failed [(][0-9]+[)]$/ && !seen[$2]++ && n++ < 20 { print "boot-snippet", $2 }
    END { if (!logged) print "boot-unlogged yes" }' || say boot-unlogged yes
observe "$toplevel"
