# Asks $toplevel what its activation would do, for at most $limit seconds.
timeout "$limit" "$toplevel/bin/switch-to-configuration" dry-activate 2>&1
printf '\nended with %s\n' $?
