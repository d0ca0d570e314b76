# Lists the containers of Docker and podman and the guests of libvirt. Package guests reads the lines, and decides which are lost.

# list_guests: prints the running units, the services that the system has for engines and containers, and what the engines keep.
list_guests() {
    local file
    find /run/systemd/units -name 'invocation:*.s*' -printf 'runs %f %l\n'
    for file in /etc/systemd/system/docker.service /etc/systemd/system/podman-restart.service /etc/systemd/system/libvirt-guests.service \
        /etc/systemd/system/multi-user.target.wants/docker-*.service; do
        [ ! -s "$file" ] || echo "has ${file##*/}"
    done
    [ ! -s /etc/systemd/system/docker.service ] || list_docker
    { cat /var/lib/containers/storage/*-containers/*containers.json; echo; } | fold -b -w 4000 | sed 's/^/podman /'
    for file in /var/lib/libvirt/qemu /var/lib/libvirt/qemu/*.xml; do
        [ ! -r "$file" ] || printf 'libvirt %s\n' "${file##*/}"
    done
} 2>/dev/null

# list_docker: Docker's settings and its containers' files can have secrets, so only the few values that we need leave the host.
# It doesn't ask the daemon, which may be down, and which a client would start.
list_docker() (
    settings=$(timeout 10 systemctl -P ExecStart show docker.service)
    file=${settings##*--config-file?}
    [ "$file" != "$settings" ] || file=/etc/docker/daemon.json
    settings="$settings $(cat "${file%% *}")"
    ! printf '%s\n' "$settings" | grep -Eq 'live-restore(": *true|=true| )' || echo live-restore
    data=$(printf '%s\n' "$settings" | sed -n 's|.*data-root[":= ]*\(/[^" ]*\).*|\1|p')
    cd "${data:-/var/lib/docker}/containers" || exit 0
    printf 'docker-root %s\n' "$PWD"
    members='"(Name":"/[-_.[:alnum:]]+"|StartedAt":"[-:.TZ0-9]+"|ExitCode":-?[0-9]+|(AutoRemove|HasBeenManuallyStopped)":true|com.docker.compose.oneoff":"False")'
    members=$members'|"RestartPolicy":[{]"Name":"(always|unless-stopped)","MaximumRetryCount":0[}]'
    find . -maxdepth 2 -name '*config*.json' -exec grep -HoE "$members" {} + | awk -F / '
        { id = $2; sub(/^[^:]*:/, ","); members[id] = members[id] $0 }
        END { for (id in members) print "docker", id, "{" substr(members[id], 2) "}" }' | head -n 15000
)

# note_guests FILE: keeps the list for say_guests. A host on which none runs starts no process.
note_guests() {
    local link
    for link in /run/systemd/units/invocation:*.scope; do
        ! is_guest "$link" || { list_guests; break; }
    done >"$1"
} 2>/dev/null

is_guest() { case $1 in *:docker-*.scope | *:libpod-*.scope | *:machine-*.scope) ;; *) return 1 ;; esac; }

# say_guests FILE: prints the noted list and the present one as facts, if one of the noted scopes has ended.
say_guests() {
    [ -s "$1" ] && has_ended_scope <"$1" || return 0
    sed 's/^/guest-before /' "$1"
    list_guests | sed 's/^/guest /'
}

has_ended_scope() {
    local link
    while read -r _ link _; do
        ! is_guest "$link" || [ -L "/run/systemd/units/$link" ] || return 0
    done
    return 1
}
