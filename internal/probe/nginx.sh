# Finds the services that run nginx. Package host/journal judges their reloads.
# global: nginx_processes - "SERVICE PID" for each, one a line; set by find_nginx
# global: nginx_services - their services, each between spaces

# find_nginx: leaves out the processes in containers, whose cgroups lie below that of a service or in a scope.
# shellcheck disable=SC2013 # these paths have no spaces
find_nginx() {
    local name pid cgroup
    nginx_processes='' nginx_services=''
    for name in $(exec grep -slxE 'nginx|angie|openresty' /proc/[0-9]*/comm); do
        pid=${name%/comm}
        while read -r cgroup; do
            case $cgroup in 0::*.service/* | 0::*.scope/*) continue ;; 0::*.service) ;; *) continue ;; esac
            nginx_processes="$nginx_processes${cgroup##*/} ${pid##*/}
"
            case $nginx_services in *" ${cgroup##*/} "*) ;; *) nginx_services="$nginx_services ${cgroup##*/} " ;; esac
        done <"$pid/cgroup"
    done
    return 0
} 2>/dev/null

# show_nginx: prints what systemd knows about the last reload of those services.
# shellcheck disable=SC2086 # a list of names
show_nginx() {
    [ -z "$nginx_services" ] || timeout 30 systemctl --timestamp=us+utc -p Id,MainPID,ReloadResult,ExecReload show -- $nginx_services
}
