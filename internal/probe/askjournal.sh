# Prints what systemd has logged during a deploy, all emergencies, and the processes and units that the host has now.
# Package host/journal reads that.
# uses: nginx.sh util/redact/declared.sh
# input: id age - the deploy whose activation counts; without one, the number of seconds to look back
# input: earlier - the deploys before it that have not ended well

# as_json OPTION... MATCH...: prints entries, the newest first.
as_json() {
    SYSTEMD_COLORS=0 timeout 30 journalctl --quiet --no-pager --boot --reverse --output=json \
        --output-fields=MESSAGE,PRIORITY,UNIT,JOB_TYPE,JOB_RESULT,_PID,_SYSTEMD_UNIT,_SOURCE_REALTIME_TIMESTAMP "$@"
}

# entries OPTION...: reloads have a query of their own, so that no other entries can crowd them out.
entries() {
    as_json "$@" _PID=1 JOB_TYPE=reload | head -n 1000
    as_json "$@" _PID=1 + PRIORITY=0 + _TRANSPORT=stdout | grep -aE '"_PID":"1"|"PRIORITY":"0"|\[emerg\]' | head -n 5000
}

timeout 5 journalctl --sync
began=$(stat -c %.6Y "/run/deploy-ssh/$id/test.began" 2>/dev/null) || began=$(($(date +%s) - age))
echo "began $began"
find_nginx
{
    entries --since="@$began"
    for run in $earlier; do
        first=$(stat -c %Y "/run/deploy-ssh/$run/test.began" 2>/dev/null) || continue
        last=$(stat -c %Y "/run/deploy-ssh/$run/test.read" 2>/dev/null) || last=${began%.*}
        entries --since="@$first" --until="@$((last + 5))"
    done
    show_nginx | sed 's/^/shown /'
} | mask_secrets 0

# The kernel gives the start of a process in ticks since the boot. A new process shows which time of day that is. It comes
# before the date, so that on a slow host a new worker can't seem older than its reload.
own_stat=$(cat /proc/self/stat)
echo "now $(date +%s.%N) $own_stat"
find_nginx
printf '%s' "$nginx_processes" | while read -r service pid; do
    ! read -r line 2>/dev/null <"/proc/$pid/stat" || printf 'nginx %s %s\n' "$service" "$line"
done
for file in /etc/systemd/system/*.service; do
    [ ! -s "$file" ] || printf 'has %s\n' "${file##*/}"
done
echo processes /proc/[0-9]*
