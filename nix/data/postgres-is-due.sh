# Decides whether PostgreSQL is still to be upgraded. It reads only the running system, so a plan has the answer too.
# input: from - the old major version

# cluster_of SYSTEM: prints its data folder.
cluster_of() {
    unit_text "$1" postgresql.service | sed -n 's/^Environment="\{0,1\}PGDATA=\([^"]*\)"\{0,1\}$/\1/p' | tail -n 1
}

upgrade_is_due() { grep -qsx "$from" "$(cluster_of "$running")/PG_VERSION"; }
