# Reads the host on its way to $toplevel when it has booted and its services are steady. It waits for the
# end of the boot for two minutes at most.
timeout 120 systemctl --wait is-system-running >/dev/null 2>&1
await_steady "$settle" >/dev/null
units
# The boot goes on after a failed activation, and only its log shows that. Users can't write such an entry.
timeout 30 journalctl -b -q -o cat _UID=0 + _TRANSPORT=kernel 2>/dev/null |
    sed -n "s/^Activation script snippet '\([^']*\)' failed ([0-9]*)\$/boot-snippet \1/p" | sort -u | head -n 20
observe "$toplevel"
