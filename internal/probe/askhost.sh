# Reads the host.
# uses: observe.sh restarts.sh specialisations.sh stale.sh stopped.sh systems.sh
# input: toplevel - the wanted system
# optional: names_stopped - set to read the stopped services even if a switch is due, which would start them

if [ -n "${names_stopped:-}" ] || leads_to /run/current-system "$toplevel" || specialises /run/current-system "$toplevel"; then
    say_stale # its lines can be long, so nothing else may print meanwhile
    { restarts; say_inactive; } &
else
    restarts &
fi
observe "$toplevel"
