# Functions that stop a switch which doesn't end. Its jobs belong to systemd, so they outlive it, and the next switch would wait for them.
#
# uses: lists.sh
# uses: probe/jobs.sh probe/switchjobs.sh
# input: toplevel - the system of the next switch

# process_table: prints each process as "PID PARENT TICKS BYTES CGROUP". Its processor time and its bytes on disks include
# those of its children that have ended; see proc_pid_stat(5) and proc_pid_io(5). Some awks give up if a process ends while they read it.
# Not every file system accounts for its writes, so each whole MiB that was written anywhere counts too.
process_table() {
    printf '%s\n' /proc/[0-9]* | sed 's,.*,&/stat &/io &/cgroup,' | xargs grep -asH '' | awk '
        { n = split(substr($0, 1, index($0, ":") - 1), path, "/"); pid = path[n - 1]; file = path[n] }
        file == "stat" { sub(/.*\) /, ""); parent[pid] = $2; ticks[pid] = $12 + $13 + $14 + $15 }
        file == "io" && /:(read|write)_bytes:/ { bytes[pid] += $2 }
        file == "io" && /:wchar:/ { bytes[pid] += $2 - $2 % 1048576 }
        file == "cgroup" && /:0::|:name=systemd:/ { cgroup[pid] = cgroup[pid] $0 "/" }
        END { for (pid in parent) printf "%s %s %.0f %.0f %s\n", pid, parent[pid], ticks[pid], bytes[pid], cgroup[pid] }'
}

# processes_of PID [UNITS]: prints the lines of process_table for a process, its descendants, and all processes of some units.
processes_of() {
    process_table | TOP=$1 UNITS=${2:-} awk '
        BEGIN { units = split(ENVIRON["UNITS"], unit) }
        { parent[$1] = $2; line[$1] = $0 }
        END {
            for (pid in line) {
                for (p = pid; p in parent && p != ENVIRON["TOP"];) p = parent[p]
                wanted = p in parent
                for (i = 1; i <= units; i++) if (index(line[pid], "/" unit[i] "/")) wanted = 1
                if (wanted) print line[pid]
            }
        }'
}

kill_tree() {
    [ "${1:-0}" -gt 1 ] || return 0
    # shellcheck disable=SC2046 # a list of numbers
    kill -KILL "$1" $(processes_of "$1" | cut -d ' ' -f 1) 2>/dev/null
}

# name_jobs: turns lines of switch_jobs into one line such as "start of a.service, reload of b.service".
name_jobs() { awk 'NF { printf "%s%s of %s", (n++ ? ", " : ""), $2, $3 }'; }

# file_system_jobs: passes on the lines of switch_jobs that check, make or grow a file system. Stopping one could destroy it.
file_system_jobs() { grep -E 'fsck|mkfs|makefs|growfs|growpart|systemd-repart'; }

# stop_unit UNIT: stops a unit, and kills what still runs after ten seconds.
stop_unit() {
    timeout 10 systemctl stop -- "$1"
    [ $? = 124 ] || return 0
    timeout 10 systemctl -s KILL kill -- "$1"
    timeout 30 systemctl stop -- "$1"
}

# stop_jobs: stops the jobs that a switch has left, and prints their names. The switch's lists keep what is still to be done.
stop_jobs() {
    local hung
    hung=$(switch_jobs running) && [ -n "$hung" ] || return 0
    [ -z "$(printf '%s\n' "$hung" | file_system_jobs)" ] || return 0
    # Otherwise more of the abandoned system would start. local-fs.target comes first, because it starts emergency mode when a mount's job fails.
    switch_jobs waiting | awk '$2 == "start" { print $3 != "local-fs.target", $1 }' | sort | while read -r _ job_id; do
        timeout 10 systemctl cancel "$job_id"
    done >/dev/null 2>&1
    printf '%s\n' "$hung" | while read -r job_id job_type job_unit; do
        case "$job_type $job_unit" in
        *.device) timeout 10 systemctl cancel "$job_id" ;;
        reload*)
            # The unit must stay active. Stopping it now would skip its ExecStop, and NixOS's firewall drops all input until that or
            # another reload has run.
            kill_tree "$(timeout 10 systemctl -P ControlPID show -- "$job_unit")"
            printf '%s\n' "$job_unit" | add_to_list reload
            ;;
        *) stop_unit "$job_unit" ;;
        esac
    done >/dev/null 2>&1
    printf '%s\n' "$hung" | name_jobs
}

# prune_lists: removes from the lists of an interrupted switch what would make a switch to $toplevel fail: the units that this
# system lacks, and emergency mode, which a switch starts again like any active target.
prune_lists() {
    local kept list
    for list in /run/nixos/start-list /run/nixos/restart-list /run/nixos/reload-list; do
        [ -s $list ] || continue
        kept=$(sort -u $list | while read -r unit; do
            case $unit in emergency.* | rescue.*) continue ;; esac
            if [ -n "$(definition "$toplevel" "$unit")" ] || [ -z "$(definition '' "$unit")" ]; then printf '%s\n' "$unit"; fi
        done)
        if [ -n "$kept" ]; then printf '%s\n' "$kept" >$list; else rm -f $list; fi
    done
}
