# Checks the services that home-manager starts for a lingering user, because its activation succeeds whatever becomes of them.
#
# uses: link.sh probe/userservices.sh
# optional: package since - see run.sh
# optional: settle - how many seconds a service must stay up

own_services() { user_services "$1" "$state/services" "$USER" "$(id -u)" ''; }

# note_services: notes them if the activation may start any, and fails otherwise. The note from before an open run stays.
note_services() {
    local folder=home-files/.config/systemd/user
    [ -z "$since" ] || [ ! -s "$state/broken" ] || return 0
    [ ! -s "$state/broken" ] || : >"$state/broken"
    [ -e "/var/lib/systemd/linger/$USER" ] && any_differs "$current/$folder" "$package/$folder"/*.service || return 1
    { echo users && own_services note; } >"$state/services"
}

# services_work OLD: gives those that an earlier run has broken another start, waits, and lists the broken ones in a file.
services_work() {
    local unit is_retry=no
    [ "$1" != "$package" ] || is_retry=yes
    [ ! -s "$state/broken" ] || while read -r unit; do start_again "$unit" $is_retry "$USER" "$(id -u)" ''; done <"$state/broken"
    sleep "${settle:-0}"
    for _ in 1 2 3 4 5 6; do [ -z "$(own_services crashing)" ] && break; sleep 5; done
    own_services broken >"$state/broken"
    [ ! -s "$state/broken" ]
}
