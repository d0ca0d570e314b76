# Prints what systemd has logged during a deploy, all emergencies, and the processes that run now. Package host/journal reads that.
# uses: util/redact/declared.sh
# input: id age - the deploy whose activation counts; without one, the number of seconds to look back
# input: earlier - the deploys before it that have not ended well

# entries OPTION...: prints entries as JSON, the newest first.
entries() {
    SYSTEMD_COLORS=0 timeout 30 journalctl --quiet --no-pager --boot --reverse --output=json "$@" \
        --output-fields=MESSAGE,PRIORITY,UNIT,JOB_TYPE,_PID,_SYSTEMD_UNIT _PID=1 + PRIORITY=0 + _TRANSPORT=stdout |
        grep -aE '"_PID":"1"|"PRIORITY":"0"|\[emerg\]' | head -n 5000
}

timeout 5 journalctl --sync
began=$(stat -c %.6Y "/run/deploy-ssh/$id/test.began" 2>/dev/null) || began=$(($(date +%s) - age))
echo "began $began"
{
    entries --since="@$began"
    for run in $earlier; do
        first=$(stat -c %Y "/run/deploy-ssh/$run/test.began" 2>/dev/null) || continue
        last=$(stat -c %Y "/run/deploy-ssh/$run/test.read" 2>/dev/null) || last=${began%.*}
        entries --since="@$first" --until="@$((last + 5))"
    done
} | mask_secrets 0

# The kernel gives the start of a process in ticks since the boot. A new process shows which time of day that is.
echo "now $(date +%s.%N) $(cat /proc/self/stat)"
grep -shE '^[0-9]+ \((nginx|angie|openresty)\) ' /proc/[0-9]*/stat | sed 's/^/nginx /'
echo processes /proc/[0-9]*
