# Lists the containers of Docker and podman and the guests of libvirt. Package guests reads the lines, and decides which are lost.
# uses: guestnotes.sh journal.sh systems.sh
# optional: toplevel - the system of the deploy

# list_guests: prints the running units, the services that the system has for engines and containers, and what the engines keep.
list_guests() {
    local file
    date '+time %s'
    list_starts
    for file in /etc/systemd/system/docker.service /etc/systemd/system/podman-restart.service /etc/systemd/system/libvirt-guests.service \
        /etc/systemd/system/multi-user.target.wants/docker-*.service /etc/systemd/system/multi-user.target.wants/podman-*.service; do
        [ ! -s "$file" ] || echo "has ${file##*/}"
    done
    [ ! -s /etc/systemd/system/docker.service ] || list_docker
    [ ! -d /var/lib/containers/storage ] || list_podman
    for file in /var/lib/libvirt/qemu /var/lib/libvirt/qemu/*.xml; do
        [ ! -r "$file" ] || printf 'libvirt %s\n' "${file##*/}"
    done
} 2>/dev/null

list_starts() { find /run/systemd/units -name 'invocation:*.s*' -printf 'runs %f %l\n'; }

# list_podman: before podman 5.8.2, podman-restart.service selects the containers that it stops with a filter.
list_podman() {
    { cat /var/lib/containers/storage/*-containers/*containers.json; echo; } | fold -b -w 4000 | sed 's/^/podman /'
    ! grep -q '^ExecStop=.*--filter' /etc/systemd/system/podman-restart.service || echo podman-spares
    logged_units 1 "$start_message" | sed -n 's/^libpod-[0-9a-f]*[.]scope$/started &/p'
}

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
    members='"(Name":"/[-_.[:alnum:]]+"|StartedAt":"[-:.TZ0-9]+"|(ExitCode|RestartCount)":-?[0-9]+|(Running|Restarting|AutoRemove|HasBeenManuallyStopped)":true|com.docker.compose.oneoff":"False")'
    members=$members'|"RestartPolicy":[{]"Name":"(always|unless-stopped)","MaximumRetryCount":0[}]'
    find . -maxdepth 2 -name '*config*.json' -exec grep -HoE "$members" {} + | awk -F / '
        { id = $2; sub(/^[^:]*:/, ","); members[id] = members[id] $0 }
        END { for (id in members) print "docker", id, "{" substr(members[id], 2) "}" }' | head -n 15000
)

# note_guests FILE: keeps the list for say_guests. A copy outlasts the deployer and a reboot. A host on which none runs starts no process.
note_guests() {
    local link
    for link in /run/systemd/units/invocation:*.scope; do
        ! is_guest "$link" || { list_guests; break; }
    done >"$1"
    [ -s "$1" ] || return 0
    resolve /run/current-system
    name_guest_note "$1"
    (umask 077 && { echo "${toplevel:-$resolved} $resolved" && cat "$1"; } >"$guest_note") || :
} 2>/dev/null

is_guest() { case $1 in *:docker-*.scope | *:libpod-*.scope | *:machine-*.scope) ;; *) return 1 ;; esac; }

# drop_needless_note FILE: removes that copy if all of its containers and guests have kept running. Otherwise it adds what runs now,
# so that a later restart of an engine doesn't count against this deploy.
drop_needless_note() {
    name_guest_note "$1"
    [ -e "$guest_note" ] || return 0
    if has_ended_start "$1"; then
        { echo ended && list_starts; } >>"$guest_note" || :
    else
        rm -f "$guest_note"
    fi
}

# say_guests FILE: prints the noted list and the present one as facts, if one of the noted ones has stopped, even if it runs again.
say_guests() {
    [ -s "$1" ] && has_ended_start "$1" || return 0
    sed 's/^/guest-before /' "$1"
    list_guests | sed 's/^/guest /'
}

has_ended_start() {
    local line present
    present=$(list_starts 2>/dev/null)
    while read -r line; do
        ! is_guest "${line% *}" || case $present in *"$line"*) ;; *) return 0 ;; esac
    done <"$1"
    return 1
}
