# free_memory: prints how many KiB of memory this process can still get, if the host tells. A container or a slice may have
# less than the machine.
free_memory() {
    local free='' name value group limit
    [ -r /proc/meminfo ] || return 0
    while read -r name value _; do
        [ "$name" != MemAvailable: ] || free=$value
    done </proc/meminfo
    [ -n "$free" ] || return 0

    group=$(sed -n 's/^0:://p' /proc/self/cgroup 2>/dev/null)/
    while [ -n "$group" ]; do
        group=${group%/*}
        if ! { read -r limit <"/sys/fs/cgroup$group/memory.max"; } 2>/dev/null || [ "$limit" = max ]; then continue; fi
        # The kernel can drop the group's cached files, so they count as free.
        while read -r name value; do
            case $name in anon | shmem) limit=$((limit - value)) ;; esac
        done <"/sys/fs/cgroup$group/memory.stat"
        [ $((limit / 1024)) -ge "$free" ] || free=$((limit / 1024))
    done
    echo "$free"
}
