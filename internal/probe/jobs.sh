# Reads what the files of systems say about their units.
# uses: systems.sh notes.sh
# global: asked_socket socket_accepts - the last answer of serves_connection

# serves_connection UNIT: whether a socket with Accept=yes has started it for one connection, which a restart would cut. systemd
# numbers such instances. A port scan can leave hundreds, so this remembers its last answer.
serves_connection() {
    case $1 in *@[0-9]*.service) ;; *) return 1 ;; esac
    if [ "${asked_socket:-}" != "${1%%@*}.socket" ]; then
        asked_socket=${1%%@*}.socket
        socket_accepts=$(timeout 10 systemctl -P Accept show -- "$asked_socket")
    fi
    [ "$socket_accepts" = yes ]
}

has_unit_file() { [ -e "/etc/systemd/system/$1" ]; }

# definition SYSTEM UNIT: everything that a system's files say about a unit.
definition() {
    set -- "$1/etc/systemd/system" "$2" "${2%%@*}@.${2##*.}"
    cat "$1/$2" "$1/$2.d"/*.conf "$1/$3" "$1/$3.d"/*.conf 2>/dev/null
}

# configuration SYSTEM UNITS: prints the definitions of the units, and the system's files in /etc that they name, such as an EnvironmentFile.
configuration() {
    local unit text file
    text=$(for unit in $2; do definition "$1" "$unit"; done)
    printf '%s\n' "$text"
    for file in $(printf '%s\n' "$text" | grep -oE 'etc/[[:alnum:]_./@+-]+'); do
        [ ! -f "$1/$file" ] || cat "$1/$file"
    done
}

# network_settings SYSTEM: prints them without store paths and search paths, which change with every update.
network_settings() (
    cd "$1/etc" || exit
    grep -Rs '' systemd/network systemd/networkd.conf* NetworkManager iwd wpa_supplicant* \
        systemd/system/network-*.service systemd/system/*-netdev.service | sed -E '/^[^:]*:Environment=/d; s,/[0-9a-z]{32}-[^/ ]*,,g' | sort
)

# has_changed_secret UNIT: whether a changed secret names the unit or, while any secret changes, its files name one.
has_changed_secret() {
    [ -d /run/deploy-ssh-secrets/.old ] || return 1
    cut -d ' ' -f 1 /run/deploy-ssh-secrets/.old/units | grep -qxF -- "$1" || definition /run/current-system "$1" | grep -qF /run/deploy-ssh-secrets/
}

# recent_systems: prints those that the host may have run before a deploy that is under way.
recent_systems() {
    {
        for note in "$baseline_note" "$accepted_note" "$reboot_note"; do
            read -r system _ <"$note" && printf '%s\n' "$system"
        done
        readlink -f /run/current-system
        system_of /nix/var/nix/profiles/system
        printf '%s\n' /nix/var/nix/profiles/system-*-link | sort -t - -k 2 -n | tail -n 3 | while read -r kept_link; do system_of "$kept_link"; done
    } | sort -u | while read -r system; do [ ! -d "$system" ] || printf '%s\n' "$system"; done
}
