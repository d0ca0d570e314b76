# Functions that tell a switch that is stuck from one that is at work. When in doubt, it is at work.
#
# uses: switching/stop.sh
# uses: probe/clock.sh probe/health.sh probe/jobs.sh probe/switchjobs.sh
# input: dir toplevel - the deploy's folder, and the old system
# input: stuck_after - after how many idle seconds a switch is stuck on a host that is cut off
# optional: had_peer had_port - the network before the switch; see load_network
# global: idle - set by measure_idleness
# global: evidence cut_since - set by seems_cut_off
# global: idle_since idle_state idle_ticks earlier_jobs seen_jobs asked_about - what one reading keeps for the next

firewalls=' (firewall|nftables|firewalld|ferm|shorewall6?)\.service$'

firewall_of() { definition "$1" firewall.service; definition "$1" nftables.service; }

# connection_has_stalled: whether we have connections from the deployer, and the kernel has had to resend three times on each.
connection_has_stalled() {
    [ -n "$had_peer" ] && [ -n "$had_port" ] || return 1
    ss -Htni state established "sport = :$had_port" dst "[$had_peer]" 2>/dev/null |
        awk '/ rto:/ { all++ } / backoff:([3-9]|[1-9][0-9])/ { stalled++ } END { exit !all || stalled < all }'
}

# cut_off_by: prints the kind of fault that keeps everybody out, or nothing. NixOS's firewall drops all input for as long as it
# reloads. A stalled connection alone shows nothing, because the deployer may have gone offline.
cut_off_by() {
    host_fault | grep . && return 0
    if switch_jobs running | grep -Eq "$firewalls"; then
        echo loading-firewall
    elif [ -L "$dir/refused" ]; then
        echo refused-login
    elif connection_has_stalled && [ "$(firewall_of '')" != "$(firewall_of "$toplevel")" ]; then
        echo stalled-connection
    fi
}

# cut_off_in_words KIND
cut_off_in_words() {
    case $1 in
    loading-firewall) echo 'its firewall had not finished loading' ;;
    refused-login) readlink "$dir/refused" ;;
    stalled-connection) echo "the deploy's connection had stalled under the new firewall" ;;
    *) fault_in_words "$1" ;;
    esac
}

why_cut_off() { cut_off_in_words "$(cut_off_by)"; }

# holds_connection PID...: whether one of the processes is connected to another program, as a migration is that waits for its database.
# systemd, the journal, the bus and the name service don't count. Without the peers of Unix sockets we can't tell, and then it succeeds.
holds_connection() {
    for pid; do printf '%s %s\n' "$(readlink "/proc/$pid/ns/net")" "$pid"; done | sort -u -k 1,1 | {
        ss -Hnptx
        own=$(readlink /proc/self/ns/net)
        while read -r network pid; do
            [ -z "$pid" ] || [ "$network" = "$own" ] || nsenter -t "$pid" -n ss -Hnptx || echo unreadable
        done
    } 2>/dev/null | PIDS=$* awk '
        BEGIN { pids = split(ENVIRON["PIDS"], pid) }
        { ours = 0; for (i = 1; i <= pids; i++) if (index($0, "pid=" pid[i] ",")) ours = 1 }
        $1 == "unreadable" || ours && $1 == "tcp" && $2 == "ESTAB" { connected = 1 }
        $1 ~ /^u_(str|seq)/ && $8 != 0 {
            has_peers = 1
            if (ours) peer[$8] = 1
            else if ($5 !~ /^(\/var)?\/run\/(systemd|dbus|nscd|user\/[0-9]+\/(bus|systemd))/ && !/pid=1,/) server[$6] = 1
        }
        END {
            for (inode in peer) if (inode in server) connected = 1
            exit has_peers && !connected
        }'
}

# helper_units: prints the units that a script of the switch may have started and wait for, although nothing wants them.
helper_units() {
    timeout 30 systemctl --plain --no-legend --full --state=activating,running --type=service list-units | while read -r unit _ state _; do
        case $unit,$state in deploy-ssh-*) continue ;; run-* | *,activating) ;; *) continue ;; esac
        ! grep -qF -- ":$unit" "$dir/services" || continue
        [ -n "$(timeout 10 systemctl -P WantedBy,RequiredBy,BoundBy,TriggeredBy show -- "$unit")" ] || printf '%s\n' "$unit"
    done
}

# with_required_services: passes on the names of units, and adds the services that they require, such as the database of a migration.
with_required_services() {
    local unit
    while read -r unit; do
        [ -n "$unit" ] || continue
        printf '%s\n' "$unit"
        timeout 10 systemctl -P Requires,BindsTo show -- "$unit" | tr ' ' '\n' | grep '\.service$' | grep -Ev '^(systemd-|dbus)'
    done
}

# without_crash_loops: passes on the lines of switch_jobs, except those of units whose third start is in $seen_jobs.
without_crash_loops() {
    SEEN=$seen_jobs awk '
        BEGIN { for (i = split(ENVIRON["SEEN"], word); i > 0; i -= 3) if (word[i - 1] == "start") starts[word[i]]++ }
        starts[$3] < 3'
}

# any_job_times_out: reads lines of switch_jobs, and succeeds if systemd will end one of these jobs by itself. A reload has the
# timeout of a start. Mounts, swaps and sockets have TimeoutUSec, and devices JobRunningTimeoutUSec.
# It also succeeds if a job has ended since it was listed: its timeout may just have run out, and what waited for it goes on now.
any_job_times_out() {
    local job unit shown applies
    while read -r job _ unit; do
        [ -n "$unit" ] || continue
        shown=$(timeout 10 systemctl --property=Job,SubState,TimeoutStartUSec,TimeoutStopUSec,TimeoutUSec,JobTimeoutUSec,JobRunningTimeoutUSec show -- "$unit")
        case $shown in *"Job=$job"*) ;; *) return 0 ;; esac
        case $shown in *SubState=stop* | *SubState=final*) applies=TimeoutStop ;; *) applies=TimeoutStart ;; esac
        case $shown in *"$applies"USec=[1-9]* | *TimeoutUSec=[1-9]*) return 0 ;; esac
    done
    return 1
}

# forget_idleness: starts the count of measure_idleness again.
forget_idleness() { idle=0 idle_since='' earlier_jobs='' seen_jobs='' idle_state='' idle_ticks=0 cut_since='' asked_about=''; }

# measure_idleness PID: sets $idle to the seconds for which the switch with this process and its jobs have used no disk, held no
# connection and used hardly any processor time. Call it every few seconds. A job counts from the second call that sees it, and
# a service in a crash loop doesn't count at all. While a job's own timeout runs, the switch isn't idle, for up to ten minutes.
measure_idleness() {
    local bytes jobs lasting ticks workers
    if ! jobs=$(switch_jobs running); then
        forget_idleness
        return 0
    fi
    jobs=$(printf '%s\n' "$jobs" | without_crash_loops)
    seen_jobs=$(printf '%s\n' "$seen_jobs" "$jobs" | sort -u)
    lasting=$(printf '%s\n' "$jobs" | grep -xF -- "$earlier_jobs" | sort)
    earlier_jobs=$jobs
    workers=$(printf '%s\n' "$lasting" | grep -Ev "$firewalls" | cut -d ' ' -f 3; helper_units)
    read -r ticks bytes <<END
$(processes_of "$1" "$(printf '%s\n' "$workers" | with_required_services)" | awk '{ ticks += $3; bytes += $4 } END { printf "%.0f %.0f\n", ticks, bytes }')
END
    clock
    [ "$bytes $lasting" = "$idle_state" ] || idle_since=
    [ -z "$jobs" ] || [ -n "$lasting" ] || idle_since=
    [ -z "$(printf '%s\n' "$jobs" | file_system_jobs)" ] || idle_since=
    # A second has 100 ticks. A loop around sleep stays below 5% of a processor.
    [ $((ticks - idle_ticks)) -le $((5 * stuck_after)) ] || idle_since=
    # shellcheck disable=SC2046 # a list of numbers
    [ -z "$idle_since" ] || ! holds_connection $(processes_of "$1" "$workers" | cut -d ' ' -f 1) || idle_since=
    [ -n "$idle_since" ] || idle_since=$now idle_ticks=$ticks idle_state="$bytes $lasting"
    idle=$((now - idle_since))
    if [ $idle -lt 600 ] && printf '%s\n' "$lasting" | any_job_times_out; then idle=0; fi
}

# seems_cut_off: whether the host's state shows that nobody can log in, and no login has refuted that since the last call. Sets
# $evidence, and $cut_since to when that began.
seems_cut_off() {
    evidence=$(why_cut_off)
    clock
    if [ -n "$evidence" ] && [ ! -L "$dir/reached" ]; then
        cut_since=${cut_since:-$now}
        return 0
    fi
    rm -f "$dir/reached" ${cut_since:+"$dir/cut-off"}
    cut_since=
    return 1
}

# ask_for_login: has a deployer that still follows the switch try a new login, which would refute $evidence.
ask_for_login() { ln -sfn "$evidence" "$dir/cut-off"; }

# is_stuck_and_cut_off RUN: whether the switch of a run has been idle, and the host cut off, for $stuck_after seconds. Call it every few seconds.
is_stuck_and_cut_off() {
    local both
    if [ ! -L "$dir/$1.began" ]; then
        forget_idleness
        return 1
    fi
    measure_idleness "$(readlink "$dir/$1.began")"
    if ! seems_cut_off; then
        # The host can't see a removed key or a closed port. So it asks for one login for each long pause of the switch.
        if [ $idle -ge "$stuck_after" ] && [ "$asked_about" != "$idle_since" ]; then
            asked_about=$idle_since evidence='it accepts no new login'
            ask_for_login
        fi
        return 1
    fi
    both=$((idle < now - cut_since ? idle : now - cut_since))
    [ $both -le $((stuck_after / 4)) ] || ask_for_login
    [ $both -ge "$stuck_after" ]
}
