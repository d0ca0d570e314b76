# Asks $toplevel what its activation would do, for at most $limit seconds.
#
# uses: util/redact/declared.sh
# input: toplevel limit
(timeout "$limit" "$toplevel/bin/switch-to-configuration" dry-activate 2>&1; printf '\nended with %s\n' $?) | mask_secrets 0
