# Prints for each of $units a line "unit NAME" and the end of its journal: what it wrote, and what systemd wrote about
# it. --unit would add what any user writes with COREDUMP_UNIT.
# input: units - their names, one a line; CONTAINER/UNIT for one inside a container
# input: id age - the deploy, and how many seconds ago it has read the host. Nothing older is printed; without an id, the whole boot counts
set -f
since=@0
[ -z "$id" ] || since=$(stat -c @%.6Y "/run/deploy-ssh/$id/test.began" 2>/dev/null) || since=-${age}s
# The last lines of a unit may still be on their way into the journal.
timeout 2 journalctl --sync
for unit in $units; do
    printf 'unit %s\n' "$unit"
    case $unit in */*) set -- --machine="${unit%/*}" ;; *) set -- ;; esac
    unit=${unit#*/}
    # Without --reverse, older versions print the first lines since that time.
    SYSTEMD_COLORS=0 timeout 4 journalctl "$@" --quiet --no-pager --boot --since="$since" --reverse --lines=300 --all --output=json \
        --output-fields=MESSAGE,PRIORITY,CONTAINER_NAME,UNIT_RESULT,JOB_TYPE,JOB_RESULT,N_RESTARTS,INVOCATION_ID,_SYSTEMD_INVOCATION_ID,_PID "_SYSTEMD_UNIT=$unit" + _PID=1 "UNIT=$unit" |
        awk '{ line[NR] = $0 } END { for (n = NR; n > 0; n--) print line[n] }'
    # Some of systemd's errors don't name the file, folder or user that is missing.
    timeout 2 systemctl "$@" --property=EnvironmentFiles,User,Group,WorkingDirectory show -- "$unit"
done
