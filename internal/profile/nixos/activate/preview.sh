# Asks $toplevel what its activation would do, for at most $limit seconds.
#
# input: toplevel limit
timeout "$limit" "$toplevel/bin/switch-to-configuration" dry-activate 2>&1
printf '\nended with %s\n' $?
