# Prints for each of $units a line "unit NAME" and the end of its journal: what it wrote, and what systemd wrote about
# it. --unit would add what any user writes with COREDUMP_UNIT.
# uses: util/redact/declared.sh
# input: units - their names, one a line; CONTAINER/UNIT for one inside a container, and ~USER/UNIT for a user's
# input: id age - the deploy, and how many seconds ago it has read the host. Nothing older is printed; without an id, the whole boot counts
set -f
since=@0
[ -z "$id" ] || since=$(stat -c @%.6Y "/run/deploy-ssh/$id/test.began" 2>/dev/null) || since=-${age}s
# The last lines of a unit may still be on their way into the journal.
timeout 2 journalctl --sync
for unit in $units; do
    printf 'unit %s\n' "$unit"
    name=${unit#*/} matches="_SYSTEMD_UNIT=${unit#*/} + _PID=1 UNIT=${unit#*/}"
    set --
    case $unit in
    '~'*) owner=${unit%/*} owner=_UID=$(id -u -- "${owner#?}") matches="$owner _SYSTEMD_USER_UNIT=$name + $owner USER_UNIT=$name" ;;
    */*) set -- --machine="${unit%/*}" ;;
    esac
    # Without --reverse, older versions print the first lines since that time.
    # shellcheck disable=SC2086 # a list of arguments
    SYSTEMD_COLORS=0 timeout 4 journalctl "$@" --quiet --no-pager --boot --since="$since" --reverse --lines=300 --all --output=json \
        --output-fields=MESSAGE,PRIORITY,CONTAINER_NAME,UNIT_RESULT,JOB_TYPE,JOB_RESULT,N_RESTARTS,INVOCATION_ID,_SYSTEMD_INVOCATION_ID,_PID,USER_INVOCATION_ID $matches |
        awk '{ line[NR] = $0 } END { for (n = NR; n > 0; n--) print line[n] }' | mask_secrets 0
    # Some of systemd's errors don't name the file, folder or user that is missing.
    [ -z "${unit##\~*}" ] || timeout 2 systemctl "$@" --property=EnvironmentFiles,User,Group,WorkingDirectory show -- "$name"
done
