# Prints what systemd has logged about ordering cycles in this boot. It does that before the journal runs, so the lines name no unit.
timeout 8 journalctl --quiet --no-pager --boot --output=cat _PID=1 | grep -aE 'ordering cycle|Found dependency on' | head -n 500
