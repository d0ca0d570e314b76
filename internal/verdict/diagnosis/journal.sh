# Prints for each of $units a line "unit NAME" and the end of its journal: what it wrote, and what systemd wrote about
# it. --unit would add what any user writes with COREDUMP_UNIT.
# input: units - their names, one a line
set -f
# The last lines of a unit may still be on their way into the journal.
timeout 2 journalctl --sync
for unit in $units; do
    printf 'unit %s\n' "$unit"
    SYSTEMD_COLORS=0 timeout 4 journalctl --quiet --no-pager --boot --lines=300 --all --output=json \
        --output-fields=MESSAGE,PRIORITY,CONTAINER_NAME,UNIT_RESULT,JOB_TYPE,JOB_RESULT,N_RESTARTS,INVOCATION_ID,_SYSTEMD_INVOCATION_ID,_PID "_SYSTEMD_UNIT=$unit" + _PID=1 "UNIT=$unit"
    # Some of systemd's errors don't name the file, folder or user that is missing.
    timeout 2 systemctl --property=EnvironmentFiles,User,Group,WorkingDirectory show -- "$unit"
done
